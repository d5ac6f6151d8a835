import type { Produced } from "../../api/types";
import { recordHref } from "../../lib/router";
import { Link } from "../../ui/Link";

export function ProducedMessage({ produced: { topic, partition, offset } }: { produced: Produced }) {
  return (
    <>
      Produced to partition {partition} at offset {offset}.{" "}
      <Link href={recordHref(topic, partition, offset)}>View record</Link>
    </>
  );
}

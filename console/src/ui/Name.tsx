import { formatRanges } from "../lib/format";
import { href, type PageName } from "../lib/router";
import { shorten, visible } from "../lib/text";
import { Link } from "./Link";

/** The longest valid topic name. Other names can be much longer. */
const MAX_LENGTH = 249;

/** Shows a name that a client chose, without letting its length or text direction affect the layout. */
export function Name({ children }: { children: string }) {
  const text = visible(children);
  return (
    <bdi className="name" title={shorten(text, 2000)}>
      {shorten(text, MAX_LENGTH) || '""'}
    </bdi>
  );
}

export function NameLink({ page, name }: { page: PageName; name: string }) {
  return (
    <Link href={href(page, { name })}>
      <Name>{name}</Name>
    </Link>
  );
}

export function TopicPartitions({ topics }: { topics: { topic: string; partitions: number[] }[] }) {
  if (topics.length === 0) return <span className="muted">None</span>;
  return topics.map(({ topic, partitions }) => (
    <div key={topic}>
      <NameLink page="topic" name={topic} /> <span className="muted">{formatRanges(partitions)}</span>
    </div>
  ));
}

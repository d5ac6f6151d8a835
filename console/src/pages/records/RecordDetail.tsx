import { useApiQuery } from "../../api/query";
import { useDenial } from "../../api/session";
import type { KafkaRecord, Payload } from "../../api/types";
import { recordHref } from "../../lib/router";
import { shorten, visible, visibleLines } from "../../lib/text";
import { Badge } from "../../ui/Badge";
import { DialogButton } from "../../ui/Dialog";
import { Link } from "../../ui/Link";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/Table";
import { FORMAT_NAMES, PayloadView } from "./PayloadView";
import { readPage, singleRecordQuery } from "./query";
import { ResendDialog } from "./ResendDialog";
import { SqlDialog } from "./SqlDialog";

const MAX_HEADER_LENGTH = 10_000;

interface Props {
  topic: string;
  partition: number;
  offset: string;
}

/** Loads the whole record, because the list has only the beginning of each payload. */
export function RecordDetail({ topic, partition, offset }: Props) {
  const recordQuery = singleRecordQuery(topic, partition, offset);
  const load = async () => {
    const { records } = await readPage({ ...recordQuery, full: true }, AbortSignal.timeout(60_000));
    // If the record has been deleted, the query returns a later record.
    return records.find((record) => record.offset === offset) ?? null;
  };
  const query = useApiQuery(["record", topic, partition, offset], load, { once: true });
  const denial = useDenial();

  return (
    <Loaded query={query}>
      {(record) => {
        if (!record) return <Empty title="This record no longer exists">Retention or compaction has deleted it.</Empty>;
        const fileName = `${topic}-${partition}-${offset}`;
        return (
          <div className="stack">
            <div className="record-parts">
              <PayloadView
                label="Value"
                payload={record.value}
                absent="The value is null (a tombstone)."
                fileName={fileName}
              />
              <div className="stack">
                <PayloadView label="Key" payload={record.key} absent="The key is null." fileName={fileName} />
                <Headers headers={record.headers} />
              </div>
            </div>
            <div className="actions">
              <DialogButton
                small
                denial={denial}
                dialog={(close) => <ResendDialog topic={topic} partition={partition} offset={offset} onClose={close} />}
              >
                Resend
              </DialogButton>
              <DialogButton small dialog={(close) => <SqlDialog query={recordQuery} onClose={close} />}>
                Copy record as SQL
              </DialogButton>
              <Link className="button small" href={recordHref(topic, partition, offset)}>
                Link to record
              </Link>
            </div>
          </div>
        );
      }}
    </Loaded>
  );
}

function Headers({ headers }: Pick<KafkaRecord, "headers">) {
  if (headers.length === 0) return <p className="muted">The record has no headers.</p>;
  return (
    <Table
      label="Headers"
      rows={headers}
      rowKey={(_header, index) => index}
      columns={[
        { header: "Header", cell: ({ key }) => <code>{visible(shorten(key, MAX_HEADER_LENGTH))}</code> },
        { header: "Value", cell: ({ value }) => <HeaderValue value={value} /> },
      ]}
    />
  );
}

function HeaderValue({ value }: { value: Payload }) {
  if (!value) return <i className="muted">null</i>;
  return (
    <>
      {value.format === "binary" && <Badge>{FORMAT_NAMES.binary}</Badge>}{" "}
      <code>{visibleLines(shorten(value.text, MAX_HEADER_LENGTH))}</code>
    </>
  );
}

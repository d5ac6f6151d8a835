import { memo, useState } from "react";
import type { KafkaRecord, Payload } from "../../api/types";
import { formatBytes, formatTimestamp, NONE } from "../../lib/format";
import { shorten, visible } from "../../lib/text";
import { Badge } from "../../ui/Badge";
import { Icon } from "../../ui/Icon";
import { FORMAT_NAMES } from "./PayloadView";
import { RecordDetail } from "./RecordDetail";

const PREVIEW_LENGTH = 300;

interface Props {
  topic: string;
  record: KafkaRecord;
  initiallyOpen: boolean;
  onOpen: () => void;
}

export const RecordRow = memo(function RecordRow({ topic, record, initiallyOpen, onOpen }: Props) {
  const [open, setOpen] = useState(initiallyOpen);
  const toggle = () => {
    if (!open) onOpen();
    setOpen(!open);
  };
  const timestamp = formatTimestamp(record.timestamp);
  return (
    <>
      <tr
        className={open ? "record open" : "record"}
        onClick={() => {
          // Dragging over text to select it also ends with a click.
          if (getSelection()?.isCollapsed !== false) toggle();
        }}
      >
        <td>
          <button
            type="button"
            className="expander"
            aria-expanded={open}
            aria-label={`${timestamp}, partition ${record.partition}, offset ${record.offset}`}
            onClick={(event) => {
              event.stopPropagation();
              toggle();
            }}
          >
            <Icon name="chevron" />
            {timestamp}
          </button>
        </td>
        <td className="cell-number record-partition">{record.partition}</td>
        <td className="cell-number record-offset">{record.offset}</td>
        <td className="record-key">
          <Preview payload={record.key} absent="null" />
        </td>
        <td className="record-value">
          <Preview payload={record.value} absent="tombstone" />
        </td>
        <td className="cell-number record-size">{record.value ? formatBytes(record.value.size) : NONE}</td>
      </tr>
      {open && (
        <tr className="record-detail">
          <td colSpan={6}>
            <RecordDetail topic={topic} partition={record.partition} offset={record.offset} />
          </td>
        </tr>
      )}
    </>
  );
});

function Preview({ payload, absent }: { payload: Payload; absent: string }) {
  if (!payload) return <i className="muted">{absent}</i>;
  if (payload.size === 0) return <i className="muted">empty</i>;
  const labeled = payload.format !== "text" && payload.format !== "json";
  return (
    <>
      {labeled && <Badge>{FORMAT_NAMES[payload.format]}</Badge>}{" "}
      <code>{visible(shorten(payload.text, PREVIEW_LENGTH).replace(/\s*\n\s*/g, " "))}</code>
    </>
  );
}

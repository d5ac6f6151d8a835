import { useMemo, useState } from "react";
import type { Payload } from "../../api/types";
import { decodeBase64, hexDump } from "../../lib/bytes";
import { download } from "../../lib/download";
import { formatBytes } from "../../lib/format";
import { visible } from "../../lib/text";
import { Badge } from "../../ui/Badge";
import { Button } from "../../ui/Button";
import { Code } from "../../ui/Code";
import { CopyButton } from "../../ui/CopyButton";
import { Notice } from "../../ui/Notice";
import { Segments } from "../../ui/Segments";

export const FORMAT_NAMES = { text: "Text", json: "JSON", avro: "Avro", protobuf: "Protobuf", binary: "Binary" };

// A payload can have 100 MB, which a browser cannot lay out.
const MAX_CHARACTERS = 500_000;
const MAX_HEX_BYTES = 65_536;

const VIEWS = [
  [false, "Decoded"],
  [true, "Hex"],
] as const;

interface Props<P> {
  label: string;
  payload: P;
  fileName: string;
}

export function PayloadView({ absent, payload, ...props }: Props<Payload> & { absent: string }) {
  return payload ? <Contents {...props} payload={payload} /> : <p className="muted">{absent}</p>;
}

function Contents({ label, payload, fileName }: Props<NonNullable<Payload>>) {
  const [hex, setHex] = useState(payload.format === "binary");
  const bytes = useMemo(() => decodeBase64(payload.base64 ?? ""), [payload]);
  const partial = hex ? bytes.length > MAX_HEX_BYTES : payload.truncated || payload.text.length > MAX_CHARACTERS;
  return (
    <div className="payload">
      <div className="toolbar">
        <div className="actions">
          <strong>{label}</strong>
          <Badge>{FORMAT_NAMES[payload.format]}</Badge>
          <span className="muted">
            {formatBytes(payload.size)}
            {payload.schema_id !== undefined && ` · schema ${payload.schema_id}`}
          </span>
        </div>
        <div className="actions">
          {payload.format !== "binary" && (
            <Segments label={`${label} view`} value={hex} options={VIEWS} onChange={setHex} />
          )}
          <CopyButton
            small
            variant="quiet"
            text={payload.text}
            denial={payload.truncated ? "This is too large to copy. Download it instead." : undefined}
          />
          <Button small variant="quiet" onClick={() => download(`${fileName}-${label.toLowerCase()}.bin`, [bytes])}>
            Download
          </Button>
        </div>
      </div>
      {payload.decode_error && <Notice tone="warning">Decoding failed: {visible(payload.decode_error)}</Notice>}
      {hex ? (
        <Code label={label} syntax="columns" text={hexDump(bytes.subarray(0, MAX_HEX_BYTES))} />
      ) : (
        <Code
          label={label}
          syntax={payload.format === "text" ? undefined : "json"}
          text={payload.text.slice(0, MAX_CHARACTERS)}
        />
      )}
      {partial && <p className="muted">Only the beginning is shown. The download contains all bytes.</p>}
    </div>
  );
}

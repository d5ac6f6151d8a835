import { api, unwrap } from "../../api/client";
import { useApiQuery } from "../../api/query";
import type { Finding } from "../../api/types";
import { visibleLines } from "../../lib/text";
import { Badge } from "../../ui/Badge";
import { Notice } from "../../ui/Notice";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/states";

const SEVERITIES: Record<Finding["severity"], string> = { error: "Error", warning: "Warning", info: "Info" };

export function Findings() {
  const query = useApiQuery(["findings"], () => unwrap(api.GET("/findings")));
  const source = (
    <span className="muted">
      From <code>pgqueue-gateway check</code>
    </span>
  );
  return (
    <Section title="Findings" aside={source}>
      <Loaded query={query}>
        {(findings) =>
          findings.length === 0 ? (
            <Notice tone="success">The check found no problems.</Notice>
          ) : (
            <ul className="findings card">
              {findings.map(({ severity, message, remedy }, index) => (
                <li key={index}>
                  <Badge tone={severity}>{SEVERITIES[severity]}</Badge>
                  <div>
                    <p>{visibleLines(message)}</p>
                    {remedy && <p className="muted">Remedy: {visibleLines(remedy)}</p>}
                  </div>
                </li>
              ))}
            </ul>
          )
        }
      </Loaded>
    </Section>
  );
}

import type { ReactNode } from "react";
import { ApiError, UNREACHABLE } from "../api/client";
import { shorten, visibleLines } from "../lib/text";
import type { Tone } from "./Badge";
import { Button } from "./Button";
import { Icon } from "./Icon";

interface Props {
  tone: Exclude<Tone, "neutral">;
  role?: "alert" | "status";
  action?: ReactNode;
  children: ReactNode;
}

export function Notice({ tone, role, action, children }: Props) {
  return (
    <div className={`notice ${tone}`} role={role}>
      <Icon name={tone} />
      <div className="notice-text">{children}</div>
      {action}
    </div>
  );
}

export function ErrorNotice({ error, title, retry }: { error: Error; title?: string; retry?: () => void }) {
  return (
    <Notice
      tone="error"
      role="alert"
      action={
        retry && (
          <Button small onClick={retry}>
            Retry
          </Button>
        )
      }
    >
      {title && <strong>{title} </strong>}
      <ErrorText error={error} />
    </Notice>
  );
}

export function ErrorText({ error }: { error: Error }) {
  const message = shorten(visibleLines(error.message), 1000);
  return (
    <>
      <span className="sentence">{message}</span>{" "}
      {error instanceof ApiError && error.code !== UNREACHABLE && <code className="error-code">({error.code})</code>}
    </>
  );
}

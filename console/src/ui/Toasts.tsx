import { useEffect, type ReactNode } from "react";
import { Store, useStore } from "../lib/store";

const DURATION_MS = 8000;
const MAX_TOASTS = 3;

const toasts = new Store<{ id: number; content: ReactNode }[]>([]);
let nextId = 0;

/** Shows a short message for a few seconds. */
export function toast(content: ReactNode) {
  const id = nextId++;
  toasts.set([...toasts.get().filter((other) => other.content !== content), { id, content }].slice(-MAX_TOASTS));
  setTimeout(() => toasts.set(toasts.get().filter((other) => other.id !== id)), DURATION_MS);
}

export function Toasts() {
  // Messages contain names, which the next user must not see.
  useEffect(() => () => toasts.set([]), []);
  return (
    <div className="toasts" role="status" aria-label="Notifications">
      {useStore(toasts).map(({ id, content }) => (
        <div key={id} className="toast">
          {content}
        </div>
      ))}
    </div>
  );
}

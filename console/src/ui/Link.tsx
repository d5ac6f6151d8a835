import type { ComponentProps, MouseEvent } from "react";
import { navigate } from "../lib/router";

/** A link to a page of the console, which is shown without reloading the document. */
export function Link({ href, children, ...props }: ComponentProps<"a"> & { href: string }) {
  const follow = (event: MouseEvent) => {
    if (event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    navigate(href);
  };
  return (
    <a {...props} href={href} onClick={follow}>
      {children}
    </a>
  );
}

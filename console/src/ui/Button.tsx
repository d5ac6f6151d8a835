import type { ComponentProps, MouseEvent } from "react";
import { toast } from "./Toasts";

export interface ButtonProps extends ComponentProps<"button"> {
  variant?: "default" | "primary" | "danger" | "danger-outline" | "quiet";
  small?: boolean;
  /** Disables the button with this reason. It remains focusable, so that keyboard and touch users get the reason. */
  denial?: string;
  /** Ignores clicks. Unlike `disabled`, this does not lose the focus. */
  busy?: boolean;
}

export function Button({ variant = "default", small, denial, busy, onClick, ...props }: ButtonProps) {
  const inactive = denial !== undefined || busy;
  const reject = (event: MouseEvent) => {
    event.preventDefault();
    if (denial) toast(denial);
  };
  return (
    <button
      type="button"
      className={`button ${variant}${small ? " small" : ""}`}
      aria-disabled={inactive || undefined}
      title={denial}
      onClick={inactive ? reject : onClick}
      {...props}
    />
  );
}

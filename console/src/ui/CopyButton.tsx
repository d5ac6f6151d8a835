import { useEffect, useState } from "react";
import { copyText } from "../lib/clipboard";
import { Button, type ButtonProps } from "./Button";

export function CopyButton({ text, children = "Copy", ...props }: ButtonProps & { text: string }) {
  const [result, setResult] = useState<string>();
  useEffect(() => {
    if (!result) return;
    const timer = setTimeout(() => setResult(undefined), 2000);
    return () => clearTimeout(timer);
  }, [result]);

  const copy = async () => setResult((await copyText(text)) ? "Copied" : "Copying is blocked");
  return (
    <Button {...props} aria-live="polite" onClick={() => void copy()}>
      {result ?? children}
    </Button>
  );
}

/** Copies text to the clipboard and returns whether that succeeded. */
export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // `navigator.clipboard` does not exist on plain HTTP, except on localhost.
    return copyWithCommand(text);
  }
}

function copyWithCommand(text: string): boolean {
  const supply = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", supply);
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- It has no replacement outside secure contexts.
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", supply);
  return copied;
}

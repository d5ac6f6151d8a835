/** Saves data as a file in the browser's download directory. */
export function download(fileName: string, parts: BlobPart[]) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  link.download = fileName;
  link.click();
  // Some browsers read the URL only after the user has chosen a directory.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Resolves after the delay, or earlier if the signal is aborted. */
export function delay(milliseconds: number, signal: AbortSignal): Promise<void> {
  return waitFor(signal, (finish) => {
    const timer = setTimeout(finish, milliseconds);
    return () => clearTimeout(timer);
  });
}

/** Resolves when the tab is visible or the signal is aborted. */
export async function tabVisible(signal: AbortSignal): Promise<void> {
  if (!document.hidden) return;
  await waitFor(signal, (finish) => {
    document.addEventListener("visibilitychange", finish);
    return () => document.removeEventListener("visibilitychange", finish);
  });
}

function waitFor(signal: AbortSignal, subscribe: (finish: () => void) => () => void): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      unsubscribe();
      signal.removeEventListener("abort", finish);
      resolve();
    };
    const unsubscribe = subscribe(finish);
    signal.addEventListener("abort", finish);
    if (signal.aborted) finish();
  });
}

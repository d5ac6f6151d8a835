import { useEffect, useState } from "react";
import { setParams, useParams } from "../lib/router";
import { Icon } from "./Icon";

const DEBOUNCE_MS = 200;

/** Edits the URL's `search` parameter. */
export function SearchBox({ label }: { label: string }) {
  const { search = "" } = useParams();
  const [typed, setTyped] = useState<string>();
  useEffect(() => {
    if (typed === undefined) return;
    const timer = setTimeout(() => {
      setParams({ search: typed || undefined, skip: undefined }, { replace: true });
      setTyped((current) => (current === typed ? undefined : current));
    }, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [typed]);

  return (
    <div className="search-box">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={label}
        spellCheck={false}
        value={typed ?? search}
        onChange={(event) => setTyped(event.target.value)}
      />
      <kbd aria-hidden="true">/</kbd>
    </div>
  );
}

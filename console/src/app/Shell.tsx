import { useEffect, useRef } from "react";
import { useOutage } from "../api/outage";
import { usePageName, useParams } from "../lib/router";
import { Notice } from "../ui/Notice";
import { Toasts } from "../ui/Toasts";
import { ErrorBoundary } from "./ErrorBoundary";
import { Routes } from "./Routes";
import { Sidebar } from "./Sidebar";

const OUTAGE_TITLES = { gateway: "The gateway is unavailable.", postgres: "PostgreSQL is unavailable." };

export function Shell({ onLogout }: { onLogout: () => void }) {
  const { name, group, topic } = useParams();
  const view = JSON.stringify([usePageName(), name, group, topic]);
  const outage = useOutage();
  useSearchShortcut();

  // As after a document load, keyboard and screen reader users continue at the top of the new view.
  const main = useRef<HTMLElement>(null);
  const previousView = useRef(view);
  useEffect(() => {
    if (previousView.current === view) return;
    previousView.current = view;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [view]);

  return (
    <div className="shell">
      <a
        className="skip-link"
        href="#main"
        onClick={(event) => {
          event.preventDefault();
          main.current?.focus();
        }}
      >
        Skip to content
      </a>
      <Sidebar view={view} onLogout={onLogout} />
      <main id="main" ref={main} tabIndex={-1}>
        {outage && (
          <div className="outage">
            <Notice tone="warning" role="alert">
              <strong>{OUTAGE_TITLES[outage]}</strong> The console reconnects automatically.
            </Notice>
          </div>
        )}
        <ErrorBoundary key={view}>
          <Routes />
        </ErrorBoundary>
      </main>
      <Toasts />
    </div>
  );
}

function useSearchShortcut() {
  useEffect(() => {
    const focusSearch = (event: KeyboardEvent) => {
      if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.target instanceof Element && event.target.closest("input:not([type=checkbox]), textarea, dialog"))
        return;
      const search = document.querySelector<HTMLInputElement>('[aria-keyshortcuts="/"]');
      if (!search) return;
      event.preventDefault();
      search.focus();
      search.select();
    };
    document.addEventListener("keydown", focusSearch);
    return () => document.removeEventListener("keydown", focusSearch);
  }, []);
}

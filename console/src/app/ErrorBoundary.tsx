import { Component, type ReactNode } from "react";
import { ErrorNotice } from "../ui/Notice";

/** Keeps the navigation usable if a view fails to render. */
export class ErrorBoundary extends Component<{ children: ReactNode }, { error?: Error }> {
  override state: { error?: Error } = {};

  static getDerivedStateFromError(error: Error) {
    return { error };
  }

  override render() {
    const { error } = this.state;
    if (!error) return this.props.children;
    return <ErrorNotice title="This page could not be shown." error={error} retry={() => location.reload()} />;
  }
}

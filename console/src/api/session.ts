import { createContext, use } from "react";
import type { Session } from "./types";

export const SessionContext = createContext<Session | null>(null);

export function useSession(): Session {
  const session = use(SessionContext);
  if (!session) throw new Error("useSession needs a SessionContext");
  return session;
}

/** Returns why the user cannot make a change, or undefined if the change is allowed. */
export function useDenial(allowed = true, permission = ""): string | undefined {
  if (useSession().read_only) return "The console is in read-only mode.";
  return allowed ? undefined : `You need the ${permission}.`;
}

/** Like `useDenial`, for changes to users, ACLs, transactions and connectors. */
export function useClusterDenial(): string | undefined {
  return useDenial(useSession().permissions.includes("alter"), "ALTER permission on the cluster");
}

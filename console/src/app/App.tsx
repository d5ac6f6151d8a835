import { QueryClientProvider, useQueryClient } from "@tanstack/react-query";
import { useCallback, useEffect, useState } from "react";
import { api, sessionEvents, unwrap } from "../api/client";
import { createQueryClient, useApiQuery } from "../api/query";
import { SessionContext } from "../api/session";
import type { Session } from "../api/types";
import { Failure, Loading } from "../ui/states";
import { Login } from "./Login";
import { Shell } from "./Shell";

const SESSION_KEY = ["session"];

/** Loads the session and shows either the login form or the console. */
export function App() {
  const client = useQueryClient();
  const { data: session, error, retry } = useApiQuery(SESSION_KEY, () => unwrap(api.GET("/session")));

  const updateSession = useCallback(
    (changes: Partial<Session>) => {
      // A poll that started before the change would restore the previous user.
      void client.cancelQueries({ queryKey: SESSION_KEY });
      client.setQueryData<Session>(SESSION_KEY, (current) => current && { ...current, ...changes });
    },
    [client],
  );
  const endSession = useCallback(() => updateSession({ user: null, login_required: true }), [updateSession]);
  useEffect(() => {
    sessionEvents.addEventListener("expired", endSession);
    return () => sessionEvents.removeEventListener("expired", endSession);
  }, [endSession]);

  if (!session)
    return <main className="centered">{error ? <Failure error={error} retry={retry} /> : <Loading />}</main>;
  if (session.login_required && session.user === null) {
    return <Login acceptsTokens={session.accepts_tokens} onLogin={updateSession} />;
  }
  return <UserScope key={session.user} session={session} onLogout={endSession} />;
}

/** Owns the cache of one user's data, so that a logout or a change of user discards it. */
function UserScope({ session, onLogout }: { session: Session; onLogout: () => void }) {
  const [client] = useState(createQueryClient);
  useEffect(() => () => client.clear(), [client]);
  return (
    <QueryClientProvider client={client}>
      <SessionContext value={session}>
        <Shell onLogout={onLogout} />
      </SessionContext>
    </QueryClientProvider>
  );
}

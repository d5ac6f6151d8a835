import { useMutation } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { api, unwrap } from "../api/client";
import type { Session } from "../api/types";
import { Button } from "../ui/Button";
import { TextField } from "../ui/fields";
import { ErrorNotice } from "../ui/Notice";
import { useTitle } from "../ui/Page";
import { Segments } from "../ui/Segments";
import { Brand } from "./Brand";

const METHODS = [
  ["password", "Password"],
  ["token", "OAuth token"],
] as const;

export function Login({ acceptsTokens, onLogin }: { acceptsTokens: boolean; onLogin: (session: Session) => void }) {
  useTitle("Log in");
  const [method, setMethod] = useState<"password" | "token">("password");
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const [token, setToken] = useState("");
  const userInput = useRef<HTMLInputElement>(null);
  useEffect(() => userInput.current?.focus(), []);

  const login = useMutation({
    mutationFn: () =>
      unwrap(api.POST("/session", { body: method === "token" ? { token: token.trim() } : { user, password } })),
    onSuccess: onLogin,
    gcTime: 0,
  });

  return (
    <main className="centered">
      <Brand />
      <form
        className="login card"
        onSubmit={(event) => {
          event.preventDefault();
          login.mutate();
        }}
      >
        <div>
          <h1>Log in</h1>
          <p className="muted">Use the same credentials as for a Kafka client.</p>
        </div>
        {acceptsTokens && <Segments label="Method" value={method} options={METHODS} onChange={setMethod} />}
        {method === "token" ? (
          <TextField label="Token" type="password" required value={token} onChange={setToken} />
        ) : (
          <>
            <TextField label="User" ref={userInput} autoComplete="username" required value={user} onChange={setUser} />
            <TextField
              label="Password"
              type="password"
              autoComplete="current-password"
              required
              value={password}
              onChange={setPassword}
            />
          </>
        )}
        {login.error && <ErrorNotice error={login.error} />}
        <Button type="submit" variant="primary" busy={login.isPending}>
          Log in
        </Button>
      </form>
    </main>
  );
}

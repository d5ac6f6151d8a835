import createClient from "openapi-fetch";
import type { components, paths } from "./schema";

/** The error code for a request that got no response from the gateway. */
export const UNREACHABLE = "UNREACHABLE";
/** Without a timeout, one request on a dead connection would stop a view's polling. */
const READ_TIMEOUT_MS = 30_000;

export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

export const api = createClient<paths>({
  baseUrl: new URL("./api/v1", location.href).href,
  fetch: (request) => fetch(request, request.method === "GET" ? { signal: AbortSignal.timeout(READ_TIMEOUT_MS) } : {}),
});

/** Dispatches "expired" when a response shows that the user must log in. */
export const sessionEvents = new EventTarget();

/** Returns the body of a successful response, and otherwise throws an `ApiError`. */
export async function unwrap<T>(request: Promise<{ data?: T; error?: unknown; response: Response }>): Promise<T> {
  const { data, error, response } = await request.catch(() => {
    throw new ApiError(0, UNREACHABLE, "The gateway is not responding.");
  });
  const { ok, status } = response;
  if (ok) return data as T;
  if (status === 401) sessionEvents.dispatchEvent(new Event("expired"));
  if (isErrorBody(error)) throw new ApiError(status, error.code, error.message);
  // Other bodies come from a reverse proxy.
  throw new ApiError(status, status >= 502 ? UNREACHABLE : `HTTP ${status}`, `The request failed with HTTP ${status}.`);
}

export function hasStatus(error: unknown, ...statuses: number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.status);
}

function isErrorBody(body: unknown): body is components["schemas"]["Error"] {
  return typeof body === "object" && body !== null && "code" in body && "message" in body;
}

// Requests to the server these pages came from.

import { currentToken } from './token';

export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    readonly field: string | null,
  ) {
    super(message);
  }
}

interface ErrorBody {
  error?: { code?: string; message?: string; field?: string };
}

async function failure(response: Response): Promise<ApiError> {
  let body: ErrorBody = {};
  try {
    body = (await response.json()) as ErrorBody;
  } catch {
    // Not JSON: something between us and the server answered.
  }
  const message = body.error?.message ?? `the server answered ${response.status}`;
  return new ApiError(response.status, body.error?.code ?? 'failed', message, body.error?.field ?? null);
}

// On another address than loopback looking needs the token too.
function bearer(): Record<string, string> {
  const token = currentToken();
  return token ? { Authorization: `Bearer ${token}` } : {};
}

export async function getJson<T>(path: string, signal?: AbortSignal): Promise<T> {
  const response = await fetch(path, {
    headers: { Accept: 'application/json', ...bearer() },
    ...(signal ? { signal } : {}),
  });
  if (!response.ok) throw await failure(response);
  return (await response.json()) as T;
}

export async function postJson<T>(path: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const response = await fetch(path, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', ...bearer() },
    body: JSON.stringify(body),
    ...(signal ? { signal } : {}),
  });
  if (!response.ok) throw await failure(response);
  return (await response.json()) as T;
}

// Gives the token for a cookie that lets look, where there is one to be had.
export async function openSession(signal: AbortSignal): Promise<void> {
  if (window.location.protocol === 'https:' && currentToken() !== null) await postJson('/api/session', {}, signal);
}

// A path with its parameters; those that are empty are left out.
export function withParameters(path: string, parameters: Record<string, string | number | null | undefined>): string {
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(parameters)) {
    if (value !== null && value !== undefined && value !== '') query.set(key, String(value));
  }
  const text = query.toString();
  return text === '' ? path : `${path}?${text}`;
}

export function messageOf(error: unknown): string {
  if (error instanceof ApiError) return error.message;
  if (error instanceof DOMException && error.name === 'TimeoutError')
    return 'the console does not answer in time; its process may hang, or the network is too slow';
  if (error instanceof TypeError) return 'the console does not answer; is `grapevine console` still running?';
  return error instanceof Error ? error.message : String(error);
}

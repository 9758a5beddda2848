// Requests to the console's own server.

/** Far longer than the server waits for the brokers. */
const CHANGE_TIMEOUT_MS = 120_000;

/** Dispatches `required` when the server asks for a login. */
export const login = new EventTarget();

export class Failure extends Error {
  /**
   * @param {string} message
   * @param {number} status 0 if there was no response.
   * @param {boolean} [mayBeApplied] Whether a change may have taken effect despite the failure.
   */
  constructor(message, status, mayBeApplied = false) {
    super(message);
    this.status = status;
    this.mayBeApplied = mayBeApplied;
  }
}

export function get(path) {
  return request(path, { method: 'GET' }).then(json);
}

// Changes are sent through submission.js. Pages of other sites cannot send the first header (CSRF protection).
// A browser repeats a request by itself if its connection breaks, which the server notices by the second.
export function post(path, body) {
  const headers = { 'x-ottla-console': '1', 'x-ottla-request-id': crypto.getRandomValues(new BigUint64Array(1)).join(), 'content-type': 'application/json' };
  return request(path, { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(CHANGE_TIMEOUT_MS) }).then(json);
}

/**
 * Returns a successful response, or throws a `Failure`.
 * @param {string} path
 * @param {RequestInit} options
 */
export async function request(path, options) {
  const response = await fetch('/api' + path, { ...options, cache: 'no-store' }).catch(() => {
    throw new Failure('The broker that serves this console does not respond.', 0, true);
  });
  if (response.ok) return response;
  if (response.status === 401 && path !== '/login') login.dispatchEvent(new Event('required'));
  const body = await response.json().catch(() => null);
  if (typeof body?.error === 'string') throw new Failure(body.error, response.status, Boolean(body.may_be_applied));
  throw new Failure(`A proxy responded in place of the console, with status ${response.status}.`, response.status, response.status >= 500);
}

/** @param {Response} response */
function json(response) {
  return response.json().catch(() => {
    throw new Failure('The response is incomplete, or not JSON.', 0, true);
  });
}

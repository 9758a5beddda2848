// Requests to the console's own server.

export class Failure extends Error {
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

export function get(path) {
  return send(path, { method: 'GET' });
}

// Requests that change state carry a header that pages of other sites cannot send (CSRF protection).
export function post(path, body) {
  const headers = { 'content-type': 'application/json', 'x-ottla-console': '1' };
  return send(path, { method: 'POST', headers, body: JSON.stringify(body) });
}

async function send(path, options) {
  let response;
  try {
    response = await fetch('/api' + path, { ...options, cache: 'no-store' });
  } catch {
    throw new Failure('The broker that serves this console does not respond.', 0);
  }
  const body = await response.json().catch(() => ({ error: `The response is not JSON (${response.status}).` }));
  if (!response.ok) throw new Failure(body.error ?? `Status ${response.status}`, response.status);
  return body;
}

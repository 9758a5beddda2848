// Reads server-sent events. Unlike EventSource, this reports why a request was refused, and never repeats it.

import { Failure, request } from '/assets/api.js';

/**
 * Calls `receive` with the JSON of each event, until the response ends or `signal` aborts it.
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {(event: any) => void} receive
 */
export async function readEvents(path, signal, receive) {
  const fail = () => { throw new Failure('The connection to the broker was lost.', 0); };
  const response = await request(path, { signal });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = '';
  for (;;) {
    const { done, value } = await reader.read().catch(fail);
    if (done) return;
    const lines = value.split('\n');
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? '';
    for (const line of lines) {
      if (line.startsWith('data: ') && !signal.aborted) receive(JSON.parse(line.slice('data: '.length)));
    }
  }
}

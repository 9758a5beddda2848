// The live tail, which adds new messages to the top of the list.

import { address, el, text } from '/assets/dom.js';
import { readEvents } from '/assets/events.js';
import { count, plural } from '/assets/format.js';
import { CONDITIONS } from '/assets/messages/form.js';
import { LIVE_MAX } from '/assets/messages/list.js';

const RECONNECT_MS = 2000;

/**
 * Returns the button that starts and stops the tail, and its status line.
 * @param {URLSearchParams} query
 * @param {AbortSignal} leaving
 * @param {import('/assets/messages/list.js').MessageList} list
 */
export function liveTail(query, leaving, list) {
  const conditions = new URLSearchParams([...query].filter(([name]) => [...CONDITIONS, 'partition'].includes(name)));
  const path = `${address('topics', list.topic, 'tail')}?${conditions}`;
  const status = el('p', { class: 'live quiet', role: 'status' });
  const say = (/** @type {string} */ words) => status.replaceChildren(el('span', null, text(words)));
  /** @type {AbortController | null} */
  let running = null;
  const setRunning = (/** @type {AbortController | null} */ next) => {
    running?.abort();
    running = next;
    button.setAttribute('aria-pressed', String(Boolean(next)));
    button.textContent = next ? 'Stop following' : 'Follow live';
  };
  const follow = async (/** @type {AbortSignal} */ signal) => {
    let received = 0;
    let skipped = 0;
    let hasGap = false;
    const receive = (/** @type {{ messages: any[], passed: number, missing: { what: string, why: string }[] }} */ update) => {
      received += update.messages.length;
      skipped += update.passed;
      list.prependLive(update.messages);
      say([
        `Live. ${received ? plural(received, 'new message') : 'Waiting for messages'}.`,
        received > LIVE_MAX && `The newest ${LIVE_MAX} are listed.`,
        skipped && `${count(skipped)} more arrived too fast to show.`,
        hasGap && 'Messages written while the connection was lost are not listed.',
        (received > LIVE_MAX || skipped || hasGap) && 'Search to get all.',
        ...update.missing.map((gap) => `Unavailable: ${gap.what} (${gap.why}).`),
      ].filter(Boolean).join(' '));
    };
    say('Connecting…');
    while (!signal.aborted) {
      const failure = await readEvents(path, signal, receive).then(() => null, (error) => error);
      if (signal.aborted) return;
      if (failure?.status) {
        setRunning(null);
        say(`The broker refused the live tail: ${failure.message}`);
        return;
      }
      hasGap = true;
      say('Connection lost; reconnecting…');
      await new Promise((resolve) => { setTimeout(resolve, RECONNECT_MS); });
    }
  };
  const toggle = () => {
    setRunning(running ? null : new AbortController());
    if (running) follow(running.signal);
    else status.replaceChildren();
  };
  const button = el('button', { type: 'button', id: 'live', 'aria-pressed': 'false', onclick: toggle }, 'Follow live');
  leaving.addEventListener('abort', () => setRunning(null));
  return { button, status };
}

// Runs a search or an export in the broker, with a progress bar and a stop button.

import { el, link, text } from '/assets/dom.js';
import { readEvents } from '/assets/events.js';
import { plural, size } from '/assets/format.js';
import { gaps, notice } from '/assets/parts.js';

/**
 * An event of a search. Its counts are totals so far.
 * @typedef {{ state: 'running' | 'finished' | 'failed' | 'stopped', error?: string, scanned: number, matched: number, bytes: number,
 *   offsets_done: number, offsets_total: number, offsets_uncommitted?: number, missing: { what: string, why: string }[], messages?: any[], table?: any, data?: string }} Update
 */

/**
 * Explains why the newest records of a topic cannot be read yet.
 * @param {string} topic
 * @param {number} offsets
 */
export function heldBack(topic, offsets) {
  return [link(`/transactions?${new URLSearchParams({ topic })}`, 'An open transaction'), ` holds back ${plural(offsets, 'more offset')}.`];
}

/**
 * Starts a search. `receive` gets each update, and the last one is not `running`, however the search ends.
 * @param {string} topic
 * @param {string} path
 * @param {AbortSignal} leaving Stops the search when the user leaves the page.
 * @param {(update: Update) => string} receive Returns the beginning of the status line.
 */
export function runSearch(topic, path, leaving, receive) {
  const controller = new AbortController();
  const stop = () => controller.abort();
  leaving.addEventListener('abort', stop);
  const bar = el('progress', { 'aria-label': 'Progress' });
  const button = el('button', { type: 'button', class: 'stop', onclick: stop }, 'Stop');
  const status = el('span', { role: 'status' }, 'Starting…');
  const problems = el('div');
  const node = el('div', { class: 'progress', 'data-state': 'running' }, el('div', { class: 'line' }, bar, button, status), problems);
  /** @type {Update} */
  let last = { state: 'running', scanned: 0, matched: 0, bytes: 0, offsets_done: 0, offsets_total: 0, missing: [] };
  const show = (/** @type {Partial<Update>} */ event) => {
    const update = { ...last, messages: undefined, table: undefined, data: undefined, ...event };
    const hasNewProblem = update.error || JSON.stringify(update.missing) !== JSON.stringify(last.missing);
    last = update;
    const share = update.offsets_total ? update.offsets_done / update.offsets_total : 0;
    const scanned = `${plural(update.scanned, 'message')} (${size(update.bytes)})`;
    const percent = `${Math.floor(100 * share)} %`;
    const extent = { running: `Scanned ${scanned}, ${percent}.`, finished: `Scanned ${update.missing.length ? '' : 'all '}${scanned}.`, stopped: `Stopped at ${percent}, after ${scanned}.`, failed: `Failed after ${scanned}.` };
    const isAtLimit = update.state === 'finished' && share < 1;
    status.replaceChildren(`${receive(update)} ${isAtLimit ? `Scanned ${scanned}.` : extent[update.state]}`);
    if (update.offsets_uncommitted) status.append(' ', ...heldBack(topic, update.offsets_uncommitted));
    bar.value = share;
    bar.hidden = button.hidden = update.state !== 'running';
    node.dataset.state = update.state;
    if (hasNewProblem) problems.replaceChildren(el('div', null, update.error && notice('bad', text(update.error)), gaps(update.missing)));
  };
  const end = (/** @type {string} */ error) => last.state === 'running' && show(controller.signal.aborted ? { state: 'stopped' } : { state: 'failed', error });
  readEvents(path, controller.signal, show).then(() => end('The broker ended the search early.'), (failure) => end(failure.message));
  return { node, stop };
}

// The live tail, which adds new messages to the top of the list. It always continues where the list ends: after the page was
// loaded, after a pause and after a lost connection.

import { address, el, text } from '/assets/dom.js';
import { readEvents } from '/assets/events.js';
import { plural } from '/assets/format.js';
import { CONDITIONS } from '/assets/messages/form.js';
import { LIVE_MAX } from '/assets/messages/list.js';
import { heldBack } from '/assets/messages/progress.js';
import { gapList, notice } from '/assets/parts.js';

const RECONNECT_MS = 2000;
/** Proxies refuse longer URLs. */
const POSITIONS_LENGTH_MAX = 6000;
const GAPS_MAX = 20;

/**
 * @typedef {{ what: string, why: string, is_final?: boolean }} Gap
 * @typedef {{ topic_id: string, at: Record<string, number> }} Position The next offset of each partition.
 * @typedef {Position & { messages: any[], passed: number, behind: number, held_back: number, missing: Gap[] }} Update
 */

export class LiveTail {
  button = el('button', { type: 'button', id: 'live', 'aria-pressed': 'false', onclick: () => this.#toggle() }, 'Follow live');
  #line = el('p', { class: 'live quiet', role: 'status' });
  #gaps = el('div');
  status = el('div', null, this.#line, this.#gaps);
  #list;
  #conditions;
  #position;
  /** @type {AbortController | null} */
  #running = null;
  #received = 0;
  #passed = 0;
  /** What the current connection lacks. @type {Gap[]} */
  #missing = [];
  /** What earlier connections have left out for good. @type {Gap[]} */
  #omitted = [];

  /**
   * @param {Position} start The end of what the page lists.
   * @param {URLSearchParams} query
   * @param {AbortSignal} leaving
   * @param {import('/assets/messages/list.js').MessageList} list
   */
  constructor(start, query, leaving, list) {
    this.#list = list;
    this.#position = start;
    this.#conditions = [...query].filter(([name]) => [...CONDITIONS, 'partition'].includes(name));
    leaving.addEventListener('abort', () => this.#setRunning(null));
  }

  #toggle() {
    this.#setRunning(this.#running ? null : new AbortController());
    if (this.#running) this.#follow(this.#running.signal);
    else this.#show('Paused. Follow again to get the messages written since.');
  }

  /** @param {AbortController | null} next */
  #setRunning(next) {
    this.#running?.abort();
    this.#running = next;
    this.button.setAttribute('aria-pressed', String(Boolean(next)));
    this.button.textContent = next ? 'Stop following' : 'Follow live';
  }

  /** @param {AbortSignal} signal */
  async #follow(signal) {
    this.#show('Connecting…');
    while (!signal.aborted) {
      this.#omit(this.#missing.filter((gap) => gap.is_final));
      this.#missing = [];
      const failure = await readEvents(this.#path(), signal, (update) => this.#receive(update)).then(() => null, (error) => error);
      if (signal.aborted) return;
      if (failure?.status >= 400 && failure.status < 500) {
        this.#setRunning(null);
        this.#show(`The broker refused the live tail: ${failure.message}.`);
        return;
      }
      this.#show(`Connection lost; reconnecting…${failure?.status ? ` (${failure.message})` : ''}`);
      await new Promise((resolve) => { setTimeout(resolve, RECONNECT_MS); });
    }
  }

  #path() {
    const at = Object.entries(this.#position.at).map((pair) => pair.join(':')).join(',');
    const path = `${address('topics', this.#list.topic, 'tail')}?${new URLSearchParams([...this.#conditions, ['topic_id', this.#position.topic_id]])}`;
    if (at.length <= POSITIONS_LENGTH_MAX) return `${path}&at=${at}`;
    this.#omit([{ what: 'messages written while the page was not following', why: 'the topic has too many partitions to continue in each' }]);
    return path;
  }

  /** @param {Gap[]} gaps */
  #omit(gaps) {
    this.#omitted = [...new Map([...this.#omitted, ...gaps].map((gap) => [gap.what + gap.why, gap])).values()].slice(-GAPS_MAX);
  }

  /** @param {Update} update */
  #receive({ messages, passed, topic_id, at, behind, held_back, missing }) {
    this.#position = { topic_id, at: Object.assign(this.#position.at, at) };
    this.#received += messages.length;
    this.#passed += passed;
    this.#missing = missing;
    this.#list.prependLive(messages);
    this.#show([behind > LIVE_MAX ? `Catching up: ${plural(behind, 'offset')} behind.` : 'Live.', this.#received === 0 && ' Waiting for messages.'].filter(Boolean).join(''), held_back);
  }

  /** @param {string} state @param {number} [heldBackOffsets] */
  #show(state, heldBackOffsets = 0) {
    const total = this.#received + this.#passed;
    const listed = Math.min(this.#received, LIVE_MAX);
    this.#line.replaceChildren(el('span', null, text(state),
      total > 0 && ` ${this.#passed ? 'About ' : ''}${plural(total, 'new message')}.`,
      total > listed && ` The newest ${listed} are listed. Search to get all.`,
      heldBackOffsets > 0 && [' ', heldBack(this.#list.topic, heldBackOffsets)]));
    const gaps = [...this.#omitted, ...this.#missing];
    const content = el('div', null, gaps.length > 0 && notice('warning', el('strong', null, 'The live messages are incomplete.'), gapList(gaps)));
    if (!content.isEqualNode(this.#gaps.firstChild)) this.#gaps.replaceChildren(content);
  }
}

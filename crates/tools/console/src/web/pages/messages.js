// A topic's messages: browsing, search, export and live tail.

import { get } from '/assets/api.js';
import { address, el, link, text } from '/assets/dom.js';
import { details, encodingsOf } from '/assets/messages/details.js';
import { exporter } from '/assets/messages/export.js';
import { CONDITIONS, searchForm } from '/assets/messages/form.js';
import { MessageList } from '/assets/messages/list.js';
import { LiveTail } from '/assets/messages/live.js';
import { heldBack } from '/assets/messages/progress.js';
import { findMessages, runQuery } from '/assets/messages/results.js';
import { empty, gaps, notice, topicTabs } from '/assets/parts.js';

/** @type {(query: URLSearchParams) => boolean} */
const isSearch = (query) => CONDITIONS.some((name) => query.get(name));

// Without a condition, the page's data is one page of messages. With one, it is the plan of a search, which the page then runs.
export const messages = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['messages']),
  api: (route) => address('topics', route.parts[1], ...(isSearch(route.query) ? ['search', 'plan'] : ['messages'])) + (String(route.query) && `?${route.query}`),
  draw(data, route) {
    const { query } = route;
    const form = searchForm(data, route);
    if (data.problem) return [form, notice('bad', text(data.problem))];
    route.leave?.();
    const leaving = new AbortController();
    route.leave = () => leaving.abort();
    // A browser may keep a page that the user has left, with its connections.
    addEventListener('pagehide', () => {
      leaving.abort();
      addEventListener('pageshow', () => route.reload(), { once: true });
    }, { signal: leaving.signal });
    const path = `${address('topics', data.topic, 'search')}?${query}`;
    const exports = exporter(data.topic, path, leaving.signal);
    if (query.get('sql')) return [form, el('div', { class: 'toolbar' }, exports.buttons), exports.report, ...runQuery(data, path, leaving.signal)];
    const list = new MessageList(data.topic, query);
    const live = new LiveTail(data.tail, query, leaving.signal, list);
    const head = [form, el('div', { class: 'toolbar' }, live.button, exports.buttons, list.fields.button, list.encodingControls()), live.status, exports.report];
    if (isSearch(query)) return [...head, findMessages(data, path, leaving.signal, list), list.node];
    return [...head, data.held_back > 0 && notice('warning', heldBack(data.topic, data.held_back), ' Consumers with isolation.level=read_committed wait for it too.'), list.node, pages(data, query, list)];
  },
};

// A single message in full.
export const message = {
  title: (route) => `${route.parts[1]}, partition ${route.parts[3]}, offset ${route.parts[4]}`,
  tabs: (route) => topicTabs(route.parts[1], ['messages']),
  api: (route) => address(...route.parts),
  draw: (data, route) => details(route.parts[1], data, encodingsOf(route.query)),
};

/**
 * Shows the first page, and returns a button that loads the next.
 * @param {any} first
 * @param {URLSearchParams} query
 * @param {MessageList} list
 */
function pages(first, query, list) {
  const feedback = el('div');
  let more = null;
  const show = (/** @type {any} */ page) => {
    more = page.more;
    button.hidden = !more;
    list.setEmpty(emptyState(page));
    list.append(page.messages);
  };
  const loadNext = async () => {
    const next = new URLSearchParams(query);
    next.set('at', more);
    button.disabled = true;
    try {
      const page = await get(`${address('topics', first.topic, 'messages')}?${next}`);
      feedback.replaceChildren(gaps(page.missing) ?? '');
      show(page);
    } catch (failure) {
      feedback.replaceChildren(notice('bad', text(failure.message)));
    }
    button.disabled = false;
  };
  const button = el('button', { type: 'button', onclick: loadNext }, first.newest_first ? 'Older messages' : 'Later messages');
  show(first);
  return el('div', { class: 'rest' }, button, feedback);
}

/** @param {{ topic: string, more: string | null, offsets: number, held_back: number, missing: object[] }} page */
function emptyState(page) {
  if (page.more) return empty('No messages so far, but there is more to read.');
  if (page.missing.length) return empty('There are no messages in the partitions that could be read.');
  if (page.held_back > 0) return empty('No message from that position on is committed yet.');
  if (page.offsets > 0) return empty('There are no messages from that position on.');
  return empty('The topic is empty. ', el('span', { class: 'writes' }, link(address('topics', page.topic, 'produce'), 'Write a message'), '.'));
}

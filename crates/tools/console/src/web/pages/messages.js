// A topic's messages: search and live tail.

import { get } from '/assets/api.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, plural, size, time } from '/assets/format.js';
import { empty, field, notice, topicTabs } from '/assets/parts.js';

const LIVE_MAX = 500;
const INDENTS_MAX = 40;
const FILTERS = ['key', 'value', 'field', 'header'];

export const messages = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['messages']),
  api: (route) => address('topics', route.parts[1], 'messages') + (String(route.query) && `?${route.query}`),
  draw(data, route) {
    const list = el('ul', { class: 'messages', 'aria-label': 'Messages' }, data.messages.map((row) => entry(data.topic, row)));
    const live = tail(route, list);
    return [form(data, route), live, list, data.messages.length === 0 && emptyState(data, route), pagination(data, route, list)];
  },
};

// A single message in full.
export const message = {
  title: (route) => `${route.parts[1]}, partition ${route.parts[3]}, offset ${route.parts[4]}`,
  tabs: (route) => topicTabs(route.parts[1], ['messages']),
  api: (route) => address(...route.parts),
  draw: (data, route) => el('div', { class: 'message' }, el('p', null, time(data.timestamp)), messageDetails(data, route.parts[1])),
};

const FROM = [['newest', 'Newest first'], ['oldest', 'From the beginning'], ['offset', 'From an offset'], ['time', 'From a time']];

function form(data, route) {
  const { query } = route;
  const input = (name, more) => el('input', { name, value: query.get(name) ?? '', ...more });
  const from = el('select', { name: 'from' }, FROM.map(([value, label]) => el('option', { value, selected: (query.get('from') ?? 'newest') === value }, label)));
  const offset = field('Offset', input('offset', { type: 'number', min: 0 }));
  const since = query.get('time');
  const date = el('input', { type: 'datetime-local', step: 1, value: since ? toLocalInput(Number(since)) : '' });
  const at = field('Time', date);
  const toggleFields = () => { offset.hidden = from.value !== 'offset'; at.hidden = from.value !== 'time'; };
  from.addEventListener('change', toggleFields);
  toggleFields();
  const partition = el('select', { name: 'partition' }, el('option', { value: '' }, 'All'),
    Array.from({ length: data.partitions }, (_, index) => el('option', { value: index, selected: query.get('partition') === String(index) }, index)));
  const filters = el('details', { open: FILTERS.some((name) => query.get(name)) }, el('summary', null, 'Filter'),
    el('div', { class: 'row' },
      field('Key contains', input('key'), 'text, or /expression/'),
      field('Value contains', input('value'), 'text, or /expression/'),
      field('Field of the value', input('field'), 'customer.name=Ann, or =/expression/'),
      field('Header', input('header'), 'name, or name=text')));
  const submit = (event) => {
    event.preventDefault();
    const params = new URLSearchParams([...new FormData(event.target)].filter(([, value]) => value !== '').map(([name, value]) => [name, String(value)]));
    if (from.value !== 'offset') params.delete('offset');
    if (from.value === 'time' && date.value) params.set('time', String(new Date(date.value).getTime()));
    if (from.value === 'newest') params.delete('from');
    route.go(address('topics', data.topic, 'messages') + (String(params) && `?${params}`));
  };
  return el('form', { class: 'panel', onsubmit: submit },
    el('div', { class: 'row' }, field('Show', from), offset, at, field('Partition', partition), el('button', { class: 'main' }, 'Search')), filters);
}

function toLocalInput(ms) {
  const date = new Date(ms);
  return new Date(ms - date.getTimezoneOffset() * 60000).toISOString().slice(0, 19);
}

function emptyState(data, route) {
  const isFiltered = FILTERS.some((name) => route.query.get(name));
  if (isFiltered) return empty(`No match in the ${plural(data.looked_at, 'message')} scanned.`);
  if (data.offsets > 0) return empty('There are no messages from that position on.');
  return empty('The topic is empty. ', link(address('topics', data.topic, 'produce'), 'Write a message'), '.');
}

// Shows the progress of the search, and a button that loads the next page.
function pagination(data, route, list) {
  const feedback = el('p', { class: 'quiet', role: 'status' });
  let more = data.more;
  const showProgress = (response) => {
    const limitNote = response.is_tired && response.more ? ' The search stopped at its scan limit.' : '';
    feedback.replaceChildren(`Scanned ${plural(response.looked_at, 'message')}.${limitNote}`);
    button.hidden = !response.more;
    more = response.more;
  };
  const button = el('button', { type: 'button', onclick: async () => {
    const query = new URLSearchParams(route.query);
    query.set('at', more);
    button.disabled = true;
    try {
      const response = await get(`${address('topics', data.topic, 'messages')}?${query}`);
      list.append(...response.messages.map((row) => entry(data.topic, row)));
      showProgress(response);
    } catch (failure) {
      feedback.replaceChildren(notice('bad', text(failure.message)));
    }
    button.disabled = false;
  } }, data.newest_first ? 'Older messages' : 'Later messages');
  showProgress(data);
  return el('div', { class: 'rest' }, button, feedback);
}

// Prepends new messages to the list as they arrive.
function tail(route, list) {
  const feedback = el('span', { class: 'quiet', role: 'status' });
  const button = el('button', { type: 'button', id: 'live', 'aria-pressed': 'false' }, 'Follow live');
  let source = null;
  let receivedCount = 0;
  let skippedCount = 0;
  const stop = (reason) => {
    source?.close();
    source = null;
    button.setAttribute('aria-pressed', 'false');
    button.textContent = 'Follow live';
    feedback.replaceChildren(reason);
  };
  const start = () => {
    const query = new URLSearchParams([...route.query].filter(([name]) => [...FILTERS, 'partition'].includes(name)));
    source = new EventSource(`/api${address('topics', route.parts[1], 'tail')}?${query}`);
    button.setAttribute('aria-pressed', 'true');
    button.textContent = 'Stop';
    feedback.replaceChildren('Connecting…');
    source.onmessage = (event) => {
      const update = JSON.parse(event.data);
      receivedCount += update.messages.length;
      skippedCount += update.passed;
      list.prepend(...update.messages.reverse().map((row) => entry(route.parts[1], row, 'new')));
      while (list.children.length > LIVE_MAX) list.lastChild.remove();
      const skipped = skippedCount ? `, ${count(skippedCount)} more arrived too fast to show` : '';
      const gap = update.missing.length ? ` Unavailable: ${update.missing.map((gap) => gap.what).join(', ')}.` : '';
      feedback.replaceChildren(`Live. ${receivedCount ? plural(receivedCount, 'new message') : 'Waiting for messages'}${skipped}.${gap}`);
    };
    source.onerror = () => {
      if (source?.readyState === EventSource.CLOSED) stop('The broker refused the live tail. Reload this page, or close other live tails.');
      else feedback.replaceChildren('Connection lost; reconnecting…');
    };
  };
  button.addEventListener('click', () => (source ? stop('') : start()));
  route.leave = () => source?.close();
  return el('div', { class: 'live' }, button, feedback);
}

function entry(topic, row, kind) {
  const body = el('div', { class: 'message' });
  const opened = (event) => event.target.open && !body.children.length && body.append(messageDetails(row, topic), messageLink(row, topic));
  return el('li', { class: kind }, el('details', { ontoggle: opened },
    el('summary', null,
      el('span', { class: 'when' }, time(row.timestamp)),
      el('span', { class: 'where', title: 'partition and offset' }, `${row.partition} · ${row.offset}`),
      el('span', { class: 'key' }, row.key === null ? el('span', { class: 'quiet' }, 'no key') : renderBytes(readable(row.key), true)),
      el('span', { class: 'value' }, row.value === null ? el('span', { class: 'quiet' }, 'null: deletes the key') : renderBytes(readable(row.value), true))),
    body));
}

function messageDetails(row, topic) {
  const part = (title, value) => value !== null && el('section', null, el('h3', null, title), el('pre', { tabindex: 0 }, renderBytes(readable(value))),
    value.schema && schemaDetails(value, `${topic}-${title.toLowerCase()}`));
  return el('div', null,
    part('Key', row.key),
    row.value === null ? el('p', null, 'The value is null: compaction removes the key.') : part('Value', row.value),
    row.headers.length > 0 && el('section', null, el('h3', null, 'Headers'), el('dl', { class: 'headers' },
      row.headers.map((header) => [el('dt', null, renderBytes(header.name)), el('dd', null, header.value === null ? el('span', { class: 'quiet' }, 'null') : renderBytes(header.value))]))));
}

function messageLink(row, topic) {
  const isTruncated = [row.key, row.value].some((part) => part?.bytes || part?.schema?.decoded?.bytes);
  return el('p', null, link(address('topics', topic, 'messages', row.partition, row.offset), isTruncated ? 'Show in full' : 'Link to this message'));
}

// Returns the decoded form of a key or value, if it has one.
function readable(part) {
  return part.schema?.decoded ?? part;
}

function schemaDetails(part, subject) {
  const { id, format, error } = part.schema;
  if (format === null) return el('p', { class: 'quiet' }, `This may have schema id ${id}, but was not decoded: `, text(error));
  const schema = link(`${address('schema-ids', id)}?${new URLSearchParams({ subject })}`, `${format} schema ${id}`);
  if (error !== null) return notice('warning', 'Failed to decode this with ', schema, ': ', text(error));
  return [el('p', { class: 'quiet' }, 'Decoded with ', schema), el('details', null, el('summary', { class: 'stored' }, 'Stored bytes'), el('pre', { tabindex: 0 }, renderBytes(part)))];
}

// Renders bytes as text or hex, as classified by the server. Unless `isLine` is set, JSON is pretty-printed.
function renderBytes(value, isLine) {
  const more = value.bytes ? el('span', { class: 'quiet' }, ` … ${size(value.bytes)} in total`) : null;
  if (value.hex !== undefined) return [el('span', { class: 'quiet' }, 'hex '), value.hex.replace(/(..)/g, '$1 ').trim(), more];
  if (isLine) return [text(value.text.slice(0, 300).replace(/\s+/g, ' ')), more];
  return [text(value.bytes ? value.text : indented(value.text)), more];
}

// Pretty-prints JSON, keeping every number and string exactly as written.
function indented(value) {
  if (!/^\s*[[{]/.test(value)) return value;
  try {
    JSON.parse(value);
  } catch {
    return value;
  }
  const line = () => '\n' + '  '.repeat(Math.min(depth, INDENTS_MAX));
  let result = '';
  let depth = 0;
  let isOpened = false;
  for (const [token] of value.matchAll(/"(?:[^"\\]|\\.)*"|[[\]{}:,]|[^\s"[\]{}:,]+/g)) {
    const closes = token === ']' || token === '}';
    if (closes) depth -= 1;
    if (isOpened !== closes) result += line();
    isOpened = token === '[' || token === '{';
    if (isOpened) depth += 1;
    result += token === ':' ? ': ' : token;
    if (token === ',') result += line();
  }
  return result;
}

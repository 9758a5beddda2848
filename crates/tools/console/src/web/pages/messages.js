// The messages of a topic: searched, or as they come.

import { get } from '/assets/api.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, plural, size, time } from '/assets/format.js';
import { empty, field, notice, topicTabs } from '/assets/parts.js';

const LIVE_MAX = 500;
const INDENTS_MAX = 40;

export const messages = {
  title: (place) => place.parts[1],
  tabs: (place) => topicTabs(place.parts[1], ['messages']),
  api: (place) => address('topics', place.parts[1], 'messages') + (String(place.query) && `?${place.query}`),
  draw(data, place) {
    const list = el('ul', { class: 'messages', 'aria-label': 'Messages' }, data.messages.map((row) => entry(data.topic, row)));
    const live = tail(place, list);
    return [form(data, place), live, list, data.messages.length === 0 && nothing(data, place), rest(data, place, list)];
  },
};

// One message alone, whole.
export const message = {
  title: (place) => `${place.parts[1]}, partition ${place.parts[3]}, offset ${place.parts[4]}`,
  tabs: (place) => topicTabs(place.parts[1], ['messages']),
  api: (place) => address(...place.parts),
  draw: (data) => el('div', { class: 'message' }, el('p', null, time(data.timestamp)), inside(data)),
};

const FROM = [['newest', 'Newest first'], ['oldest', 'From the beginning'], ['offset', 'From an offset'], ['time', 'From a time']];

function form(data, place) {
  const { query } = place;
  const input = (name, more) => el('input', { name, value: query.get(name) ?? '', ...more });
  const from = el('select', { name: 'from' }, FROM.map(([value, label]) => el('option', { value, selected: (query.get('from') ?? 'newest') === value }, label)));
  const offset = field('Offset', input('offset', { type: 'number', min: 0 }));
  const since = query.get('time');
  const date = el('input', { type: 'datetime-local', step: 1, value: since ? local(Number(since)) : '' });
  const at = field('Time', date);
  const adapt = () => { offset.hidden = from.value !== 'offset'; at.hidden = from.value !== 'time'; };
  from.addEventListener('change', adapt);
  adapt();
  const partition = el('select', { name: 'partition' }, el('option', { value: '' }, 'All'),
    Array.from({ length: data.partitions }, (_, index) => el('option', { value: index, selected: query.get('partition') === String(index) }, index)));
  const filters = el('details', { open: ['key', 'value', 'header'].some((name) => query.get(name)) }, el('summary', null, 'Filter'),
    el('div', { class: 'row' },
      field('Key contains', input('key'), 'text, or /expression/'),
      field('Value contains', input('value'), 'text, or /expression/'),
      field('Header', input('header'), 'name, or name=text')));
  const submit = (event) => {
    event.preventDefault();
    const wanted = new URLSearchParams([...new FormData(event.target)].filter(([, value]) => value !== ''));
    if (from.value !== 'offset') wanted.delete('offset');
    if (from.value === 'time' && date.value) wanted.set('time', new Date(date.value).getTime());
    if (from.value === 'newest') wanted.delete('from');
    place.go(address('topics', data.topic, 'messages') + (String(wanted) && `?${wanted}`));
  };
  return el('form', { class: 'panel', onsubmit: submit },
    el('div', { class: 'row' }, field('Show', from), offset, at, field('Partition', partition), el('button', { class: 'main' }, 'Search')), filters);
}

function local(ms) {
  const date = new Date(ms);
  return new Date(ms - date.getTimezoneOffset() * 60000).toISOString().slice(0, 19);
}

function nothing(data, place) {
  const isFiltered = ['key', 'value', 'header'].some((name) => place.query.get(name));
  if (isFiltered) return empty(`No match in the ${plural(data.looked_at, 'message')} scanned.`);
  if (data.offsets > 0) return empty('There are no messages from that position on.');
  return empty('The topic is empty. ', link(address('topics', data.topic, 'produce'), 'Write a message'), '.');
}

// How far the search has come, and its next part.
function rest(data, place, list) {
  const said = el('p', { class: 'quiet', role: 'status' });
  let more = data.more;
  const tell = (answer) => {
    const tired = answer.is_tired && answer.more ? ' The search stopped at its scan limit.' : '';
    said.replaceChildren(`Scanned ${plural(answer.looked_at, 'message')}.${tired}`);
    button.hidden = !answer.more;
    more = answer.more;
  };
  const button = el('button', { type: 'button', onclick: async () => {
    const query = new URLSearchParams(place.query);
    query.set('at', more);
    button.disabled = true;
    try {
      const answer = await get(`${address('topics', data.topic, 'messages')}?${query}`);
      list.append(...answer.messages.map((row) => entry(data.topic, row)));
      tell(answer);
    } catch (failure) {
      said.replaceChildren(notice('bad', text(failure.message)));
    }
    button.disabled = false;
  } }, data.newest_first ? 'Older messages' : 'Later messages');
  tell(data);
  return el('div', { class: 'rest' }, button, said);
}

// Messages as they come, on top of the list.
function tail(place, list) {
  const said = el('span', { class: 'quiet', role: 'status' });
  const button = el('button', { type: 'button', id: 'live', 'aria-pressed': 'false' }, 'Follow live');
  let source = null;
  let seen = 0;
  let passed = 0;
  const stop = (why) => {
    source?.close();
    source = null;
    button.setAttribute('aria-pressed', 'false');
    button.textContent = 'Follow live';
    said.replaceChildren(why);
  };
  const start = () => {
    const query = new URLSearchParams([...place.query].filter(([name]) => ['key', 'value', 'header', 'partition'].includes(name)));
    source = new EventSource(`/api${address('topics', place.parts[1], 'tail')}?${query}`);
    button.setAttribute('aria-pressed', 'true');
    button.textContent = 'Stop';
    said.replaceChildren('Connecting…');
    source.onmessage = (event) => {
      const news = JSON.parse(event.data);
      seen += news.messages.length;
      passed += news.passed;
      list.prepend(...news.messages.reverse().map((row) => entry(place.parts[1], row, 'new')));
      while (list.children.length > LIVE_MAX) list.lastChild.remove();
      const skipped = passed ? `, ${count(passed)} more arrived too fast to show` : '';
      const gap = news.missing.length ? ` Unavailable: ${news.missing.map((gap) => gap.what).join(', ')}.` : '';
      said.replaceChildren(`Live. ${seen ? plural(seen, 'new message') : 'Waiting for messages'}${skipped}.${gap}`);
    };
    source.onerror = () => {
      if (source?.readyState === EventSource.CLOSED) stop('The broker refused the live tail. Reload this page, or close other live tails.');
      else said.replaceChildren('Connection lost; reconnecting…');
    };
  };
  button.addEventListener('click', () => (source ? stop('') : start()));
  place.leave = () => source?.close();
  return el('div', { class: 'live' }, button, said);
}

function entry(topic, row, kind) {
  const body = el('div', { class: 'message' });
  const opened = (event) => event.target.open && !body.children.length && body.append(inside(row, topic));
  return el('li', { class: kind }, el('details', { ontoggle: opened },
    el('summary', null,
      el('span', { class: 'when' }, time(row.timestamp)),
      el('span', { class: 'where', title: 'partition and offset' }, `${row.partition} · ${row.offset}`),
      el('span', { class: 'key' }, row.key === null ? el('span', { class: 'quiet' }, 'no key') : shown(row.key, true)),
      el('span', { class: 'value' }, row.value === null ? el('span', { class: 'quiet' }, 'null: deletes the key') : shown(row.value, true))),
    body));
}

function inside(row, topic) {
  const part = (title, value) => value !== null && el('section', null, el('h3', null, title), el('pre', { tabindex: 0 }, shown(value)));
  const isCut = row.key?.bytes || row.value?.bytes;
  return el('div', null,
    part('Key', row.key),
    row.value === null ? el('p', null, 'The value is null: compaction removes the key.') : part('Value', row.value),
    row.headers.length > 0 && el('section', null, el('h3', null, 'Headers'), el('dl', { class: 'headers' },
      row.headers.map((header) => [el('dt', null, shown(header.name)), el('dd', null, header.value === null ? el('span', { class: 'quiet' }, 'null') : shown(header.value))]))),
    topic !== undefined && el('p', null, link(address('topics', topic, 'messages', row.partition, row.offset), isCut ? 'Show in full' : 'Link to this message')));
}

// Bytes that the server calls text, or hexadecimal digits. In one line, or as they are, JSON with its indents.
function shown(value, isLine) {
  const more = value.bytes ? el('span', { class: 'quiet' }, ` … ${size(value.bytes)} in total`) : null;
  if (value.hex !== undefined) return [el('span', { class: 'quiet' }, 'hex '), value.hex.replace(/(..)/g, '$1 ').trim(), more];
  if (isLine) return [text(value.text.slice(0, 300).replace(/\s+/g, ' ')), more];
  return [text(value.bytes ? value.text : indented(value.text)), more];
}

// JSON with line ends and indents; every number and string stays as somebody wrote it.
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

// The search form. Its state is the URL's parameters.

import { address, el } from '/assets/dom.js';
import { field, timeField } from '/assets/parts.js';

const FROM = [['newest', 'Newest first'], ['oldest', 'From the beginning'], ['offset', 'From an offset'], ['time', 'From a time']];
/** Each language is named after the parameter that holds its text. */
const LANGUAGES = {
  text: { label: 'Text', example: 'refund, or /order-[0-9]+/', hint: 'Finds text in keys and values, in any case. Put a regular expression between slashes.' },
  filter: { label: 'Filter', example: 'value.amount > 100 and key contains "eu"', hint: 'As in ottla consume --filter: key, value.FIELD, raw.value, header.NAME, partition, offset, timestamp; ==, <, contains, matches, and, or, not. A time without a zone is UTC.' },
  sql: { label: 'SQL', example: 'select status, count(*) from orders group by 1', hint: 'As in ottla sql: the fields of the value, and _key, _partition, _offset, _time, _headers. Times are UTC. Shift+Enter starts a new line.' },
};
const FIELDS = [['key', 'Key contains', 'text, or /expression/'], ['value', 'Value contains', 'text, or /expression/'],
  ['field', 'Field of the value', 'customer.name=Ann, or =/expression/'], ['header', 'Header', 'name, or name=text']];

/** The parameters that select messages by their content. */
export const CONDITIONS = [...Object.keys(LANGUAGES), ...FIELDS.map(([name]) => name), 'since', 'until'];

/**
 * @param {{ topic: string, partitions: number }} data
 * @param {{ query: URLSearchParams, go: (path: string) => void }} route
 */
export function searchForm(data, route) {
  const { query } = route;
  const input = (/** @type {string} */ name, more = {}) => el('input', { name, value: query.get(name) ?? '', ...more });
  const from = el('select', { name: 'from' }, FROM.map(([value, label]) => el('option', { value, selected: (query.get('from') ?? 'newest') === value }, label)));
  const offset = field('Offset', input('offset', { type: 'number', min: 0 }));
  const date = el('input', { type: 'datetime-local', step: 1, value: toLocalInput(query.get('time')) });
  const at = timeField(date);
  const partition = el('select', { name: 'partition' }, el('option', { value: '' }, 'All'),
    Array.from({ length: data.partitions }, (_, index) => el('option', { value: index, selected: query.get('partition') === String(index) }, index)));
  const scope = el('div', null,
    el('div', { class: 'row' }, field('Show', from), offset, at, field('Partition', partition)),
    el('details', { open: FIELDS.some(([name]) => query.get(name)) }, el('summary', null, 'More conditions'),
      el('div', { class: 'row' }, FIELDS.map(([name, label, hint]) => field(label, input(name), hint)))));
  const { language, box, hint } = queryBox(data.topic, query);
  const toggleFields = () => {
    offset.hidden = from.value !== 'offset';
    at.hidden = from.value !== 'time';
    date.required = !at.hidden && language.value !== 'sql';
    scope.hidden = language.value === 'sql';
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const params = new URLSearchParams();
    if (box.value.trim()) params.set(language.value, box.value);
    if (language.value !== 'sql') {
      for (const [name, value] of new FormData(form)) if (value !== '') params.set(name, String(value));
      if (from.value === 'offset') params.set('offset', params.get('offset') ?? '0');
      else params.delete('offset');
      if (from.value === 'time') params.set('time', String(new Date(date.value).getTime()));
      if (from.value === 'newest') params.delete('from');
    }
    for (const [name, value] of new URLSearchParams(location.search)) if (name.endsWith('_as') || name === 'column') params.append(name, value);
    route.go(address('topics', data.topic, 'messages') + (String(params) && `?${params}`));
  };
  const form = el('form', { class: 'panel finder', onsubmit: submit, onchange: toggleFields },
    el('div', { class: 'ask' }, language, box, el('button', { class: 'main' }, 'Search')), hint, scope);
  toggleFields();
  return form;
}

/**
 * Returns the text box and the choice of its language. Each language keeps its own text.
 * @param {string} topic
 * @param {URLSearchParams} query
 */
function queryBox(topic, query) {
  const names = /** @type {(keyof typeof LANGUAGES)[]} */ (Object.keys(LANGUAGES));
  const texts = { text: query.get('text') ?? '', filter: query.get('filter') ?? '', sql: query.get('sql') ?? `select * from "${topic}" limit 100` };
  let current = names.find((name) => query.get(name)) ?? 'text';
  const hint = el('small', { id: 'query-hint' });
  const submitOnEnter = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    box.form.requestSubmit();
  };
  const box = el('textarea', { id: 'query', spellcheck: 'false', autocapitalize: 'off', 'aria-label': 'What to search for', 'aria-describedby': 'query-hint', onkeydown: submitOnEnter });
  const show = () => {
    box.value = texts[current];
    box.placeholder = LANGUAGES[current].example;
    box.rows = current === 'sql' ? 3 : 1;
    hint.textContent = LANGUAGES[current].hint;
  };
  const change = () => {
    texts[current] = box.value;
    current = language.value;
    show();
  };
  const language = el('select', { id: 'language', 'aria-label': 'Search with', onchange: change },
    names.map((name) => el('option', { value: name, selected: name === current }, LANGUAGES[name].label)));
  show();
  return { language, box, hint };
}

/** @param {string | null} ms */
function toLocalInput(ms) {
  const date = new Date(ms ? Number(ms) : NaN);
  return Number.isNaN(date.getTime()) ? '' : new Date(date.getTime() - date.getTimezoneOffset() * 60000).toISOString().slice(0, 19);
}

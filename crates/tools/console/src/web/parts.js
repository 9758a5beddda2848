// Components that several pages share: tables, status badges, tabs and configuration lists.

import { address, el, link, text } from '/assets/dom.js';
import { count } from '/assets/format.js';

const ROWS_SHOWN = 200;

// A status has an icon and a label, so that it does not depend on colour alone.
const ICONS = { good: '✓', warning: '!', bad: '✕', idle: '○' };

export function mark(kind, word) {
  return el('span', { class: `mark ${kind}` }, el('span', { 'aria-hidden': 'true' }, ICONS[kind]), ' ', word);
}

export function notice(kind, ...children) {
  return el('div', { class: `notice ${kind}`, role: kind === 'bad' ? 'alert' : 'status' }, ...children);
}

// Lists the data that is missing from a partial response.
export function gaps(list) {
  if (!list?.length) return null;
  return notice('warning', el('strong', null, 'Some data is unavailable. '), 'This page shows the rest.', gapList(list));
}

/** @param {{ what: string, why: string }[]} list */
export function gapList(list) {
  return el('ul', null, list.map((gap) => el('li', null, text(gap.what), gap.why && [': ', text(gap.why)])));
}

/** Shows a dialog until it is closed, which leaving the page does too. @param {HTMLDialogElement} dialog */
export function openDialog(dialog) {
  dialog.onclose = () => dialog.open || dialog.remove();
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export function empty(...children) {
  return el('p', { class: 'empty' }, ...children);
}

/**
 * Describes an empty list. Brokers leave out what a user may not describe, without saying so.
 * @param {{ is_subject_to_acls: boolean }} data A page's data.
 * @param {string} things
 * @param {string} otherwise
 */
export function noneVisible(data, things, otherwise) {
  return data.is_subject_to_acls ? `There are no ${things} that your ACLs let you see.` : otherwise;
}

/**
 * Introduces a feature that is not in use yet.
 * @param {{ title: string, about: string, step: string, command: string, note: (Node | string)[] }} content
 */
export function gettingStarted({ title, about, step, command, note }) {
  return el('section', { class: 'panel start' }, el('h2', null, title), el('p', null, about), terminal(command, step), el('p', { class: 'quiet' }, note));
}

// columns: { label, cell(row), by(row) to sort, number: true, writes: true to hide it in read-only mode }.
// `keep` preserves sort order, search and length across refreshes.
export function table(keep, name, columns, rows, options = {}) {
  const state = (keep[name] ??= { by: null, down: false, search: options.initialSearch ?? '', all: false });
  const container = el('div', { class: 'tabled' });
  const draw = () => container.replaceChildren(...content());
  const content = () => {
    let shown = rows;
    const needle = state.search.trim().toLowerCase();
    if (needle) shown = shown.filter((row) => options.search(row).toLowerCase().includes(needle));
    if (state.by !== null) shown = sorted(shown, columns[state.by].by, state.down);
    const matches = shown.length;
    if (!state.all) shown = shown.slice(0, ROWS_SHOWN);
    return [
      matches ? grid(columns, shown, state, draw, options.caption) : empty(needle ? `No match for “${needle}”.` : options.none ?? 'There is nothing here.'),
      matches > shown.length && el('button', { type: 'button', onclick: () => { state.all = true; draw(); } }, `Show all ${count(matches)}`),
    ].filter(Boolean);
  };
  draw();
  if (!options.search || rows.length < 8 && !state.search) return container;
  const field = el('input', {
    type: 'search', value: state.search, placeholder: options.hint ?? 'Search', 'aria-label': options.hint ?? 'Search',
    oninput: (event) => { state.search = event.target.value; draw(); },
  });
  return el('div', null, el('div', { class: 'search' }, field), container);
}

function sorted(rows, by, down) {
  const order = (a, b) => (typeof a === 'string' ? a.localeCompare(b, 'en', { numeric: true }) : (a ?? -1) - (b ?? -1));
  const result = [...rows].sort((a, b) => order(by(a), by(b)));
  return down ? result.reverse() : result;
}

function columnClass(column) {
  return column.writes ? 'writes' : column.number && 'number';
}

// The ARIA roles are explicit because narrow windows style rows as cards, and browsers then drop the table semantics.
function grid(columns, rows, state, draw, caption) {
  const head = columns.map((column, index) => {
    const isSortColumn = state.by === index;
    const sort = () => { state.down = isSortColumn ? !state.down : Boolean(column.number); state.by = index; draw(); };
    const order = isSortColumn ? (state.down ? 'descending' : 'ascending') : null;
    const label = column.by
      ? el('button', { type: 'button', class: 'sort', onclick: sort }, column.label, el('span', { 'aria-hidden': 'true' }, isSortColumn ? (state.down ? ' ↓' : ' ↑') : ''))
      : column.label;
    return el('th', { scope: 'col', role: 'columnheader', class: columnClass(column), 'aria-sort': order }, label);
  });
  const cell = (column, row) => el('td', { role: 'cell', class: columnClass(column), 'data-label': column.label }, el('div', null, column.cell(row)));
  return el('table', { role: 'table' },
    caption && el('caption', null, caption),
    el('thead', { role: 'rowgroup' }, el('tr', { role: 'row' }, head)),
    el('tbody', { role: 'rowgroup' }, rows.map((row) => el('tr', { role: 'row' }, columns.map((column) => cell(column, row))))));
}

export function topicLink(topic) {
  return link(address('topics', topic, 'messages'), text(topic));
}

export function groupLink(group) {
  return link(address('groups', group), text(group === '' ? '(no name)' : group));
}

export function assigned(topics) {
  if (!topics?.length) return el('span', { class: 'quiet' }, 'nothing');
  return el('ul', { class: 'plain' }, topics.map((topic) => el('li', null, text(topic.topic), ' ', el('span', { class: 'quiet' }, topic.partitions.join(', ')))));
}

export function tabs(current, list) {
  return el('div', { class: 'tabs', role: 'navigation', 'aria-label': 'Sections of this page' },
    list.map(([path, label, className]) => el('a', { href: path, class: className, 'aria-current': path === current ? 'page' : null }, label)));
}

export function topicTabs(topic, current) {
  const path = (...more) => address('topics', topic, ...more);
  const list = [[path('messages'), 'Messages'], [path(), 'Partitions'], [path('charts'), 'Charts'], [path('groups'), 'Groups'], [path('clients'), 'Clients'], [path('schemas'), 'Schemas'], [path('configs'), 'Configuration'], [path('produce'), 'Produce', 'writes'], [path('manage'), 'Manage', 'writes']];
  return tabs(path(...current), list);
}

// Lists configuration values with their sources. Defaults are hidden until requested.
export function configs(keep, list, moreColumns = []) {
  const state = (keep.configs ??= { defaults: false });
  const container = el('div');
  const value = (config) => (config.is_secret ? el('span', { class: 'quiet' }, 'hidden') : config.value === null || config.value === '' ? el('span', { class: 'quiet' }, 'empty') : el('code', null, text(config.value)));
  const columns = [
    { label: 'Key', by: (config) => config.name, cell: (config) => el('div', null, el('code', null, config.name), config.about && el('details', { class: 'about' }, el('summary', null, 'Description'), text(config.about))) },
    { label: 'Value', cell: value },
    { label: 'Set by', by: (config) => config.source, cell: (config) => el('div', null, config.source, config.below.length > 0 && el('div', { class: 'quiet' }, 'overrides ', config.below.map((below, index) => [index > 0 && ', ', text(below.value ?? 'hidden'), ` (${below.source})`]))) },
    ...moreColumns,
  ];
  const draw = () => {
    const shown = state.defaults ? list : list.filter((config) => !config.is_default);
    container.replaceChildren(table(keep, 'configs-table', columns, shown, { search: (config) => config.name, hint: 'Search keys', none: 'All keys have their default values.' }));
  };
  draw();
  const box = el('input', { type: 'checkbox', checked: state.defaults, onchange: (event) => { state.defaults = event.target.checked; draw(); } });
  return el('section', null, el('label', { class: 'check' }, box, ` Show defaults (${list.filter((config) => config.is_default).length})`), container);
}

export function field(label, input, hint) {
  return el('label', { class: 'field' }, el('span', null, label), input, hint && el('small', null, hint));
}

/** Labels a `datetime-local` input with the zone in which the browser reads it. @param {HTMLInputElement} input */
export function timeField(input) {
  const labelled = field(`Time in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`, input);
  labelled.classList.add('time');
  return labelled;
}

// Shows a shell command with a copy button.
export function terminal(command, caption = 'The same in a terminal') {
  const line = el('code', { class: 'command' }, command);
  return el('div', { class: 'terminal' }, el('span', { class: 'caption' }, caption), line, el('button', { type: 'button', onclick: (event) => copyCommand(event.target, command, line) }, 'Copy command'));
}

async function copyCommand(button, command, line) {
  try {
    await navigator.clipboard.writeText(command);
    button.textContent = 'Copied';
  } catch {
    // Browsers deny clipboard access to pages without TLS, so select the text instead.
    getSelection().selectAllChildren(line);
    button.textContent = 'Press Ctrl+C';
  }
  setTimeout(() => { button.textContent = 'Copy command'; }, 2000);
}

// The results of a search: matching messages, or the table of an SQL query.

import { address, el, link, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { appendInSteps } from '/assets/messages/paged.js';
import { runSearch } from '/assets/messages/progress.js';
import { empty, notice } from '/assets/parts.js';

/**
 * @typedef {{ topic: string, newest_first: boolean, limit: number }} Plan
 * @typedef {{ text: string, bytes?: number, is_number?: boolean } | null} Cell
 * @typedef {{ columns: string[], column_count: number, rows: { cells: Cell[], partition?: number, offset?: number }[] }} Table
 */

const ROWS_AT_ONCE = 100;

/**
 * Searches to the end, and adds the matches to `list` as they are found.
 * @param {Plan} plan
 * @param {string} path
 * @param {AbortSignal} leaving
 * @param {import('/assets/messages/list.js').MessageList} list
 */
export function findMessages(plan, path, leaving, list) {
  const { node } = runSearch(plan.topic, path, leaving, (update) => {
    if (update.messages?.length) list.merge(update.messages, plan.newest_first, plan.limit);
    if (update.state === 'finished' && update.matched === 0) list.setEmpty(empty(update.missing.length ? 'No match in the messages that could be read.' : 'No message matches.'));
    const rest = update.matched > plan.limit ? ` The ${plan.newest_first ? 'newest' : 'oldest'} ${count(plan.limit)} are listed; export to get all.` : '';
    return `${plural(update.matched, 'match', 'matches')}.${rest}`;
  });
  return node;
}

/**
 * Runs an SQL query, and shows its result so far.
 * @param {Plan} plan
 * @param {string} path
 * @param {AbortSignal} leaving
 */
export function runQuery(plan, path, leaving) {
  const result = el('div', { class: 'result' });
  let listed = 0;
  const { node } = runSearch(plan.topic, path, leaving, (update) => {
    if (update.table) {
      listed = update.table.rows.length;
      result.replaceChildren(listed ? resultTable(plan.topic, update.table) : '');
    }
    if (update.state === 'finished' && listed === 0) result.replaceChildren(empty('The query returned no rows.'));
    if (update.state === 'failed') result.replaceChildren();
    const isComplete = update.state === 'finished' && update.missing.length === 0;
    const rest = update.matched > listed ? ` The first ${count(listed)} are listed; export to get all.` : '';
    return `${plural(update.matched, 'row')}${isComplete ? '' : ', from a part of the topic'}.${rest}`;
  });
  return [node, result];
}

/**
 * @param {string} topic
 * @param {Table} table
 */
function resultTable(topic, { columns, column_count, rows }) {
  const hasLinks = rows[0].offset !== undefined;
  const isNumber = columns.map((_, index) => rows.every((row) => row.cells[index]?.is_number ?? row.cells[index] === null));
  const cell = (/** @type {Cell} */ value, /** @type {number} */ index) => el('td', { role: 'cell', class: isNumber[index] && 'number', 'data-label': columns[index] },
    el('div', null, value === null ? el('span', { class: 'quiet' }, 'null') : [text(value.text), value.bytes && '…']));
  const source = (/** @type {Table['rows'][0]} */ row) => el('td', { role: 'cell', 'data-label': 'Message' },
    el('div', null, link(address('topics', topic, 'messages', row.partition, row.offset), `${row.partition}@${row.offset}`)));
  const body = el('tbody', { role: 'rowgroup' });
  const more = appendInSteps(body, rows, ROWS_AT_ONCE, (row) => el('tr', { role: 'row' }, hasLinks && source(row), row.cells.map(cell)));
  const heading = (/** @type {string} */ name, /** @type {boolean} */ isRight) => el('th', { scope: 'col', role: 'columnheader', class: isRight && 'number' }, text(name));
  const isCut = rows.some((row) => row.cells.some((value) => value?.bytes));
  return el('div', null,
    column_count > columns.length && notice('warning', `Only ${columns.length} of ${count(column_count)} columns are shown. Select the ones that you need, or export to get all.`),
    el('div', { class: 'tabled', tabindex: 0 }, el('table', { role: 'table' },
      el('thead', { role: 'rowgroup' }, el('tr', { role: 'row' }, hasLinks && heading('Message', false), columns.map((name, index) => heading(name, isNumber[index])))), body)),
    isCut && el('p', { class: 'quiet' }, 'Cells that end in … are shortened; export to get them in full.'), more);
}

// The list of messages, with column headings. Its rows come from a page, a search and the live tail.

import { el, text, updateChildren } from '/assets/dom.js';
import { count, size, time } from '/assets/format.js';
import { FieldColumns, columnLabel } from '/assets/messages/columns.js';
import { encodingSelect, encodingsOf, inline, listedDetails } from '/assets/messages/details.js';
import { changeEvent } from '/assets/messages/fields.js';

/** @typedef {import('/assets/messages/details.js').Message} Message */

export const LIVE_MAX = 500;
const ROWS_AT_ONCE = 100;
const LINE_CHARACTERS = 300;
const COLUMNS = [['when', 'Time'], ['partition', 'Partition'], ['offset', 'Offset'], ['key', 'Key'], ['value', 'Value'], ['size', 'Size'], ['codec', 'Codec']];
/** The number of `COLUMNS` that stay when the user picks fields. */
const COLUMNS_KEPT = 4;

export class MessageList {
  /**
   * @param {string} topic
   * @param {URLSearchParams} query
   */
  constructor(topic, query) {
    this.topic = topic;
    this.encodings = encodingsOf(query);
    /** @type {Message[]} */
    this.rows = [];
    /** @type {Message[]} Newest first. */
    this.live = [];
    this.visible = ROWS_AT_ONCE;
    /** @type {WeakMap<Message, HTMLElement>} */
    this.items = new WeakMap();
    this.list = el('ul', { class: 'messages', 'aria-label': 'Messages' });
    this.fields = new FieldColumns(topic, query, () => [...this.live, ...this.rows], () => this.redraw());
    this.headings = el('div', { class: 'columns', 'aria-hidden': 'true' });
    this.frame = el('div', { class: 'listing', hidden: true }, this.headings, this.list);
    this.whenEmpty = el('div');
    this.more = el('button', { type: 'button', class: 'rest', hidden: true, onclick: () => { this.visible += ROWS_AT_ONCE; this.draw(); } });
    this.node = el('div', null, this.fields.panel, this.frame, this.whenEmpty, this.more);
    this.redraw();
  }

  /** Returns the controls for the encodings of keys and values. The URL keeps the choice. */
  encodingControls() {
    const control = (/** @type {'key' | 'value'} */ name, /** @type {string} */ label) => el('label', { class: 'inline' }, label, encodingSelect(label, this.encodings[name], (encoding) => {
      this.encodings[name] = encoding;
      const url = new URL(location.href);
      url.searchParams.set(`${name}_as`, encoding);
      history.replaceState(null, '', url);
      this.redraw();
    }));
    return el('div', { class: 'encodings' }, control('key', 'Keys as'), control('value', 'Values as'));
  }

  /**
   * Sets what is shown for as long as there are no rows.
   * @param {Node} node
   */
  setEmpty(node) {
    this.whenEmpty.replaceChildren(node);
  }

  /** @param {Message[]} rows */
  append(rows) {
    this.rows.push(...rows);
    this.visible = this.rows.length;
    this.draw();
  }

  /**
   * Adds the matches of a search, and keeps the same first `limit` as the server does.
   * @param {Message[]} rows
   * @param {boolean} isNewestFirst
   * @param {number} limit
   */
  merge(rows, isNewestFirst, limit) {
    const sign = isNewestFirst ? -1 : 1;
    this.rows = [...this.rows, ...rows].sort((a, b) => sign * (a.timestamp - b.timestamp || a.partition - b.partition || a.offset - b.offset)).slice(0, limit);
    this.draw();
  }

  /** @param {Message[]} rows Oldest first. */
  prependLive(rows) {
    this.live = [...[...rows].reverse(), ...this.live].slice(0, LIVE_MAX);
    this.draw();
  }

  fixedColumns() {
    return this.fields.paths.length ? COLUMNS.slice(0, COLUMNS_KEPT) : COLUMNS;
  }

  /** Renders the headings and every row again. */
  redraw() {
    const { paths } = this.fields;
    this.frame.classList.toggle('with-fields', paths.length > 0);
    this.headings.replaceChildren(...this.fixedColumns().map(([name, label]) => el('span', { class: name }, label)),
      ...paths.map((path) => el('span', { class: 'picked', title: path }, text(columnLabel(path)))));
    this.items = new WeakMap();
    this.draw();
  }

  /** Divides the width among the key and the picked fields by the length of their texts. */
  sizeFields() {
    const lines = [this.headings, ...this.list.querySelectorAll('summary')].slice(0, ROWS_AT_ONCE);
    const width = (/** @type {number} */ index) => Math.min(40, 2 + Math.max(...lines.map((line) => line.children[index].textContent.length)));
    const widths = [...this.headings.children].map((_, index) => width(index)).slice(COLUMNS_KEPT - 1);
    // Long fields must not squeeze short ones. A character takes about 7 pixels, and 38 % of a row is always free.
    this.frame.style.setProperty('--fields', widths.map((length) => `minmax(min(${7 * length}px, ${38 / widths.length}%), ${length}fr)`).join(' '));
  }

  /** Updates the list in place, so that open rows and the focus stay. */
  draw() {
    // The live tail starts early enough to miss nothing, so it can repeat the last rows.
    const identity = (/** @type {Message} */ row) => `${row.partition} ${row.offset} ${row.timestamp}`;
    const live = new Set(this.live.map(identity));
    const rows = this.rows.slice(0, this.visible).filter((row) => !live.has(identity(row)));
    const items = [...this.live.map((row) => this.item(row, 'new')), ...rows.map((row) => this.item(row, null))];
    updateChildren(this.list, items);
    this.frame.hidden = items.length === 0;
    this.whenEmpty.hidden = items.length > 0;
    this.more.hidden = this.rows.length <= this.visible;
    this.more.textContent = `Show more (${count(this.rows.length - this.visible)} left)`;
    if (!this.fields.paths.length) return;
    this.sizeFields();
    this.fields.completeCells().then(() => this.sizeFields());
  }

  /**
   * @param {Message} row
   * @param {string | null} kind
   */
  item(row, kind) {
    const item = this.items.get(row) ?? this.render(row, kind);
    this.items.set(row, item);
    return item;
  }

  /**
   * @param {Message} row
   * @param {string | null} kind
   */
  render(row, kind) {
    const absent = (/** @type {string} */ words) => el('span', { class: 'quiet' }, words);
    const cells = [
      time(row.timestamp),
      row.partition,
      row.offset,
      row.key === null ? absent('no key') : inline(row.key, this.encodings.key, LINE_CHARACTERS),
      row.value === null ? absent('null: deletes the key') : preview(row.value, this.encodings.value),
      size(row.bytes),
      row.codec,
    ];
    const open = () => folder.children.length === 1 && folder.append(listedDetails(this.topic, row, this.encodings));
    const folder = el('details', { ontoggle: open },
      el('summary', null, this.fixedColumns().map(([name, label], index) => el('span', { class: name, 'data-label': label }, cells[index])), this.fields.cells(row)));
    return el('li', { class: kind }, folder);
  }
}

/**
 * Renders a value for its row. Of a change event, that is the operation and the changed row.
 * @param {Message['value']} value
 * @param {string} encoding
 */
function preview(value, encoding) {
  const event = encoding === 'auto' && changeEvent(value);
  if (!event) return inline(value, encoding, LINE_CHARACTERS);
  return [el('span', { class: 'operation' }, event.operation), ' ', inline({ text: event.row }, 'json', LINE_CHARACTERS)];
}

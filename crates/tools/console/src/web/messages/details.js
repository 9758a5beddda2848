// One message in full: its key, value and headers, with the actions on it.

import { get } from '/assets/api.js';
import { copyButton } from '/assets/clipboard.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, plural, size, time } from '/assets/format.js';
import { ENCODINGS, interpret } from '/assets/messages/encodings.js';
import { isJson, jsonTree } from '/assets/messages/json.js';
import { appendInSteps, longText } from '/assets/messages/paged.js';
import { resendButton } from '/assets/messages/resend.js';
import { notice } from '/assets/parts.js';

/**
 * @typedef {import('/assets/messages/encodings.js').Part} Part
 * @typedef {{ partition: number, offset: number, timestamp: number, key: Part | null, value: Part | null,
 *   headers: { name: Part, value: Part | null }[], header_count: number, key_bytes: number | null, value_bytes: number | null,
 *   bytes: number, codec: string, digest: string, is_truncated: boolean }} Message
 * @typedef {{ key: string, value: string }} Encodings
 */

const HEADERS_AT_ONCE = 100;
const SUMMARY_CHARACTERS = 300;

/**
 * Returns the encodings that the URL names.
 * @param {URLSearchParams} query
 * @returns {Encodings}
 */
export function encodingsOf(query) {
  const known = (/** @type {string} */ name) => Object.keys(ENCODINGS).find((encoding) => encoding === query.get(name)) ?? 'auto';
  return { key: known('key_as'), value: known('value_as') };
}

/**
 * @param {string} label
 * @param {string} selected
 * @param {(encoding: string) => void} choose
 */
export function encodingSelect(label, selected, choose) {
  const options = [['auto', 'Automatic'], ...Object.entries(ENCODINGS).map(([name, encoding]) => [name, encoding.label])];
  const select = el('select', { 'aria-label': label, onchange: () => choose(select.value) },
    options.map(([value, name]) => el('option', { value, selected: value === selected }, name)));
  return select;
}

/**
 * Renders a message of a list. Lists have only the beginning of a large message, so the rest is fetched.
 * @param {string} topic
 * @param {Message} row
 * @param {Encodings} encodings
 */
export function listedDetails(topic, row, encodings) {
  if (!row.is_truncated) return details(topic, row, encodings);
  const container = el('div', null, el('p', { class: 'quiet', role: 'status' }, 'Loading the whole message…'));
  get(address('topics', topic, 'messages', row.partition, row.offset)).then(
    (whole) => container.replaceChildren(details(topic, whole, encodings)),
    (failure) => container.replaceChildren(notice('bad', 'Failed to load the whole message: ', text(failure.message)), details(topic, row, encodings)));
  return container;
}

/**
 * @param {string} topic
 * @param {Message} row
 * @param {Encodings} encodings
 */
export function details(topic, row, encodings) {
  const path = address('topics', topic, 'messages', row.partition, row.offset);
  const codec = row.codec === 'none' ? 'not compressed' : `in a batch compressed with ${row.codec}`;
  return el('div', { class: 'message' },
    el('p', { class: 'quiet' }, `${time(row.timestamp)} · ${plural(row.bytes, 'byte')}, ${codec}`),
    row.key === null ? el('p', { class: 'quiet' }, 'There is no key.') : section('Key', row.key, row.key_bytes ?? 0, { topic, path, encoding: encodings.key }),
    row.value === null ? el('p', null, 'The value is null: compaction removes the key.') : section('Value', row.value, row.value_bytes ?? 0, { topic, path, encoding: encodings.value }),
    row.header_count > 0 && headers(row),
    el('div', { class: 'actions' }, resendButton(topic, row, (message) => summary(message, encodings)), download(`${path}/record`, 'Download as JSON'), link(path, 'Link to this message')));
}

/**
 * Renders the time of a message, and the beginnings of its key and value.
 * @param {Message} row
 * @param {Encodings} encodings
 */
function summary(row, encodings) {
  const line = (/** @type {string} */ name, /** @type {Part | null} */ part, /** @type {string} */ encoding) =>
    el('p', null, el('strong', null, `${name}: `), part === null ? el('span', { class: 'quiet' }, 'null') : inline(part, encoding, SUMMARY_CHARACTERS));
  return el('div', null, el('p', { class: 'quiet' }, time(row.timestamp)), line('Key', row.key, encodings.key), line('Value', row.value, encodings.value));
}

/**
 * @param {string} path
 * @param {string} label
 */
function download(path, label) {
  return el('a', { class: 'button', href: `/api${path}`, download: true, 'data-plain': true }, label);
}

/**
 * @param {string} title
 * @param {Part} part
 * @param {number} length
 * @param {{ topic: string, path: string, encoding: string }} context
 */
function section(title, part, length, { topic, path, encoding }) {
  const name = title.toLowerCase();
  const content = el('div');
  const copy = el('span');
  const draw = (/** @type {string} */ choice) => {
    const read = interpret(part, choice);
    const mayBeJson = read.encoding === 'json' || choice === 'auto' && read.encoding === 'text' && /^\s*[[{]/.test(read.value);
    const isTree = mayBeJson && !read.bytes && isJson(read.value);
    const notes = [
      choice === 'auto' && read.encoding !== 'text' && read.encoding !== 'json' && `Shown as: ${ENCODINGS[read.encoding].label}.`,
      read.note,
      choice === 'json' && !isTree && !read.bytes && 'This is not valid JSON, so it is shown as text.',
    ].filter(Boolean);
    copy.replaceChildren(copyButton(read.bytes ? 'Copy the beginning' : 'Copy', () => read.value));
    content.replaceChildren(el('div', null,
      el('pre', { tabindex: 0 }, isTree ? jsonTree(read.value) : length === 0 ? el('span', { class: 'quiet' }, 'empty') : longText(read.value)),
      notes.length > 0 && el('p', { class: 'quiet' }, notes.join(' ')),
      read.bytes && notice('warning', `This is only the beginning of ${read.encoding === 'json' && part.schema?.decoded?.is_longer ? 'more than ' : ''}${size(read.bytes)}. Download the ${part.schema?.decoded || part.decoded ? 'message as JSON' : name} to get all of it.`)));
  };
  draw(encoding);
  return el('section', { class: `part-${name}` },
    el('div', { class: 'heading' }, el('h3', null, `${title}, ${plural(length, 'byte')}`),
      encodingSelect(`Show the ${name} as`, encoding, draw), copy, download(`${path}/${name}`, 'Download')),
    content, schemaNote(part, `${topic}-${name}`));
}

/**
 * @param {Part} part
 * @param {string} subject
 */
function schemaNote(part, subject) {
  const stored = '. Choose Hex for the stored bytes.';
  if (part.decoded) return el('p', { class: 'quiet' }, 'Decoded from the format of this internal topic', stored);
  if (!part.schema) return null;
  const { id, format, error } = part.schema;
  if (format === null) return el('p', { class: 'quiet' }, `This may have schema id ${id}, but was not decoded: `, text(error));
  const schema = link(`${address('schema-ids', id)}?${new URLSearchParams({ subject })}`, `${format} schema ${id}`);
  if (error !== null) return notice('warning', 'Failed to decode this with ', schema, ': ', text(error));
  return el('p', { class: 'quiet' }, 'Decoded with ', schema, stored);
}

/** @param {Message} row */
function headers(row) {
  const list = el('dl', { class: 'headers' });
  const more = appendInSteps(list, row.headers, HEADERS_AT_ONCE, (header) => [
    el('dt', null, inline(header.name, 'auto', Infinity)),
    el('dd', null, header.value === null ? el('span', { class: 'quiet' }, 'null') : inline(header.value, 'auto', Infinity)),
  ]);
  const isCut = row.headers.some((header) => header.name.bytes || header.value?.bytes);
  const omitted = row.header_count - row.headers.length;
  return el('section', { class: 'part-headers' }, el('h3', null, plural(row.header_count, 'header')), list, more,
    (omitted > 0 || isCut) && notice('warning', omitted > 0 ? `${count(omitted)} more are not shown. ` : 'Long headers are shortened. ', '“Download as JSON” has all of them in full.'));
}

/**
 * Renders a part for one line, with at most `limit` characters. Anything but text is labelled with its encoding.
 * Unless an encoding is chosen, Kafka Connect's envelope is left out.
 * @param {Part} part
 * @param {string} choice
 * @param {number} limit
 */
export function inline(part, choice, limit) {
  const { value, encoding, bytes } = interpret(choice === 'auto' && part.payload || part, choice);
  const label = encoding !== 'text' && encoding !== 'json' && el('span', { class: 'quiet' }, `${ENCODINGS[encoding].label.toLowerCase()} `);
  if (value === '') return el('span', { class: 'quiet' }, 'empty');
  const shown = limit === Infinity ? longText(value, 1000) : text(value.slice(0, limit).replace(/[ \t\r\n]+/g, ' '));
  return [label, shown, (bytes || value.length > limit) && '…'];
}

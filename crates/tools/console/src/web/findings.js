// The doctor's findings: one row for each group, client or broker, which opens to the details.

import { copyButton } from '/assets/clipboard.js';
import { address, el, link, text } from '/assets/dom.js';
import { plural } from '/assets/format.js';
import { mark } from '/assets/parts.js';

/**
 * @typedef {{ level: string, is_failure?: boolean, subject?: string, what: string, remedy: string, page: string | null, group?: string }} Finding
 * @typedef {{ level: string, causes: Finding[], consequences: Finding[] }} Problem
 */

/** Notes beyond this number are folded into one row. */
const NOTES_SHOWN = 3;

/**
 * Lists problems, which must come with the most urgent first.
 * @param {{ opened?: Map<string, boolean> }} keep Preserves which rows are open across refreshes.
 * @param {Problem[]} problems
 */
export function problemList(keep, problems) {
  const opened = (keep.opened ??= new Map());
  /** @type {Map<string, Problem>} */
  const rows = new Map();
  for (const { level, causes, consequences } of problems) {
    const subject = [...new Set(causes.map((cause) => cause.subject ?? ''))].join(', ');
    const row = rows.get(subject) ?? { level, causes: [], consequences: [] };
    rows.set(subject, { level: row.level, causes: [...row.causes, ...causes], consequences: [...row.consequences, ...consequences] });
  }
  const draw = (/** @type {[string, Problem]} */ [subject, row]) => {
    const isOpen = row.level === 'bad' || rows.size === 1;
    return el('li', { class: row.level }, disclosure(opened, subject, isOpen, summary(subject, row), details(row)));
  };
  const notes = [...rows].filter(([, row]) => row.level === 'note');
  const folded = notes.length > NOTES_SHOWN;
  return el('ol', { class: 'findings' }, [...rows].filter(([, row]) => row.level !== 'note' || !folded).map(draw),
    folded && el('li', { class: 'note' }, disclosure(opened, ' notes', false,
      [mark('idle', 'note'), el('strong', null, plural(notes.length, 'note')), el('span', { class: 'gist' }, 'Observations that may have a harmless cause')],
      el('ol', { class: 'findings' }, notes.map(draw)))));
}

/**
 * Lists the findings about one group, with all details.
 * @param {Finding[]} findings
 */
export function findingList(findings) {
  return el('ol', { class: 'findings open' }, findings.map((it) => el('li', { class: it.level }, severity(it), finding(it))));
}

/** @param {Map<string, boolean>} opened @param {string} key @param {boolean} isOpen @param {unknown} head @param {unknown} body */
function disclosure(opened, key, isOpen, head, body) {
  const remember = (/** @type {{ target: HTMLDetailsElement }} */ event) => opened.set(key, event.target.open);
  return el('details', { open: opened.get(key) ?? isOpen, ontoggle: remember }, el('summary', null, head), body);
}

/** @param {Finding} finding */
function severity({ level, is_failure }) {
  if (level === 'note') return mark('idle', 'note');
  return level === 'bad' || is_failure ? mark('bad', level === 'bad' ? 'critical' : 'wrong') : mark('warning', 'warning');
}

/** @param {string} subject @param {Problem} problem */
function summary(subject, { level, causes, consequences }) {
  const [{ what }] = causes;
  // The subject has its own column.
  const gist = subject && what.toLowerCase().startsWith(`${subject.toLowerCase()} `) ? what.slice(subject.length + 1) : what;
  const more = causes.length + consequences.length - 1;
  return [severity({ ...causes[0], level }), el('strong', null, text(subject)), el('span', { class: 'gist' }, text(gist)), more > 0 && el('span', { class: 'quiet' }, `+${more}`)];
}

/** @param {Problem} problem */
function details({ causes, consequences }) {
  const linked = (/** @type {Finding} */ it) => finding(it, it.page && link(it.group === undefined ? it.page : address('groups', it.group), 'Details'));
  return el('div', { class: 'explained' }, causes.map(linked), consequences.length > 0 && [
    el('h2', null, 'As a result'),
    el('ul', { class: 'consequences' }, consequences.map((it) => el('li', { class: it.level }, linked(it)))),
  ]);
}

/** @param {Finding} finding @param {Node} [more] */
function finding({ what, remedy }, more) {
  // A backtick within a quoted name does not end the command.
  const parts = remedy.split(/`((?:[^`'\\]|\\.|'[^']*')*)`/)
    .map((part, index) => (index % 2 ? el('span', { class: 'copyable' }, el('code', null, text(part)), copyButton('Copy', () => part)) : text(part)));
  return [el('p', null, text(what), '.'), el('p', { class: 'remedy' }, parts, ' ', more)];
}

// The doctor's findings: one row for each group, client or broker, which opens to the details.

import { copyButton } from '/assets/clipboard.js';
import { address, el, link, text } from '/assets/dom.js';
import { plural } from '/assets/format.js';
import { mark } from '/assets/parts.js';

/**
 * @typedef {{ level: string, severity: string, subject?: string, what: string, remedy: string, advice?: string | null, page: string | null, group?: string }} Finding
 * @typedef {{ level: string, severity: string, causes: Finding[], heading: string, consequences: Finding[] }} Problem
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
  for (const problem of problems) {
    const { causes, consequences } = problem;
    const subject = [...new Set(causes.map((cause) => cause.subject ?? ''))].join(', ');
    const row = rows.get(subject) ?? { ...problem, causes: [], consequences: [] };
    const { heading } = row.consequences.length ? row : problem;
    rows.set(subject, { ...row, heading, causes: [...row.causes, ...causes], consequences: [...row.consequences, ...consequences] });
  }
  const draw = (/** @type {[string, Problem]} */ [subject, row]) => {
    const isOpen = row.level === 'bad' || rows.size === 1;
    return el('li', { class: row.level }, disclosure(opened, subject, isOpen, summary(subject, row), details(row, detailsLink)));
  };
  const notes = [...rows].filter(([, row]) => row.level === 'note');
  const folded = notes.length > NOTES_SHOWN;
  return [el('ol', { class: 'findings' }, [...rows].filter(([, row]) => row.level !== 'note' || !folded).map(draw),
    folded && el('li', { class: 'note' }, disclosure(opened, ' notes', false,
      [mark('idle', 'note'), el('strong', null, plural(notes.length, 'note')), el('span', { class: 'gist' }, 'Observations that may have a harmless cause')],
      el('ol', { class: 'findings' }, notes.map(draw))))), ...advice(problems)];
}

/**
 * Lists the problems of one group, with all details.
 * @param {Problem[]} problems
 */
export function findingList(problems) {
  return [el('ol', { class: 'findings open' }, problems.map((it) => el('li', { class: it.level }, severity(it), details(it)))), ...advice(problems)];
}

/** Shows the general advice of all findings, each once. @param {Problem[]} problems */
function advice(problems) {
  const all = problems.flatMap((it) => [...it.causes, ...it.consequences]).flatMap((it) => it.advice ?? []);
  return [...new Set(all)].map((it) => el('p', { class: 'quiet advice' }, withCommands(it)));
}

/** @param {Map<string, boolean>} opened @param {string} key @param {boolean} isOpen @param {unknown} head @param {unknown} body */
function disclosure(opened, key, isOpen, head, body) {
  const remember = (/** @type {{ target: HTMLDetailsElement }} */ event) => opened.set(key, event.target.open);
  return el('details', { open: opened.get(key) ?? isOpen, ontoggle: remember }, el('summary', null, head), body);
}

/** @param {Problem} problem */
function severity({ severity: name }) {
  return mark({ note: 'idle', warning: 'warning' }[name] ?? 'bad', name);
}

/** @param {string} subject @param {Problem} problem */
function summary(subject, problem) {
  const { causes, consequences } = problem;
  const [{ what }] = causes;
  // The subject has its own column.
  const gist = subject && what.toLowerCase().startsWith(`${subject.toLowerCase()} `) ? what.slice(subject.length + 1) : what;
  const more = causes.length + consequences.length - 1;
  return [severity(problem), el('strong', null, text(subject)), el('span', { class: 'gist' }, text(gist)), more > 0 && el('span', { class: 'quiet' }, `+${more}`)];
}

/** @param {Finding} finding */
function detailsLink({ page, group }) {
  return page && link(group === undefined ? page : address('groups', group), 'Details');
}

/** @param {Problem} problem @param {(finding: Finding) => unknown} [more] */
function details({ causes, heading, consequences }, more) {
  // Neighbours with the same remedy have it once, after the last of them.
  const finding = (/** @type {Finding} */ it, /** @type {number} */ index, /** @type {Finding[]} */ all) => [
    el('p', null, text(it.what), '.'),
    el('p', { class: 'remedy' }, it.remedy !== all[index + 1]?.remedy && [withCommands(it.remedy), ' '], more?.(it)),
  ];
  return el('div', { class: 'explained' }, causes.map(finding), consequences.length > 0 && [
    el('h2', null, heading),
    el('ul', { class: 'consequences' }, consequences.map((it, index, all) => el('li', { class: it.level }, finding(it, index, all)))),
  ]);
}

/** Gives each command in backticks a button that copies it. @param {string} sentences */
function withCommands(sentences) {
  // A backtick within a quoted name does not end the command.
  return sentences.split(/`((?:[^`'\\]|\\.|'[^']*')*)`/)
    .map((part, index) => (index % 2 ? el('span', { class: 'copyable' }, el('code', null, text(part)), copyButton('Copy', () => part)) : text(part)));
}

// The dialog in which a change is previewed, confirmed and applied.

import { el, text } from '/assets/dom.js';
import { gapList, notice, openDialog, table, terminal } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

/**
 * @typedef {object} Change
 * @property {string} title
 * @property {string} label Text of the button that applies the change.
 * @property {string} path The change's API path. Its preview is at `path/preview`.
 * @property {object} [form] The request for the preview.
 * @property {(preview: any) => any} describe Renders the consequences.
 * @property {(result: any) => any} [report] Renders the result, for a change whose dialog stays open.
 * @property {(result: any) => void} done Called when the change has been applied in full.
 * @property {{ label: string, open: () => void }} [alternative] Another change, which is offered if the plan is outdated.
 */

/**
 * Shows the change's preview, and applies the previewed plan once the user confirms it.
 * @param {Change} change
 */
export function review(change) {
  const close = (label) => el('button', { type: 'button', class: 'close', onclick: () => dialog.close() }, label);
  const lastButtons = el('div', { class: 'buttons' }, close('Close'));
  const submission = new Submission(null, () => {
    lastButtons.hidden = Boolean(submission.feedback.querySelector('.close'));
    // Enter must not apply a change that has not been read.
    (dialog.querySelector('input') ?? dialog.querySelector('.close')).focus({ preventScroll: true });
  });
  const offer = ({ label, open }) => el('button', { type: 'button', class: 'risky', onclick: () => { dialog.close(); open(); } }, label);
  const recover = (failure) => {
    // The user may have closed the dialog while the change was running.
    if (!dialog.open) openDialog(dialog);
    return el('div', { class: 'buttons' }, el('button', { type: 'button', onclick: load }, 'Preview again'), failure?.status === 409 && change.alternative && offer(change.alternative), close('Close'));
  };
  const describeResult = (result) => {
    if (!result.done) return [notice('bad', 'The change was applied only in part.', gapList(result.missing)), recover()];
    if (!change.report) dialog.close();
    change.done(result);
    return change.report?.(result) ?? null;
  };
  const describePreview = (preview) => (preview.obstacle ? notice('warning', text(preview.obstacle)) : [
    change.describe(preview),
    preview.losses.map((loss) => notice('bad', text(loss))),
    preview.warnings.map((warning) => notice('warning', text(warning))),
    preview.missing.length > 0 && notice('warning', 'This preview is incomplete.', gapList(preview.missing)),
    terminal(preview.command),
    confirmation(preview.confirm, change.label, () => submission.apply(change.path, preview.plan, describeResult, { recover }), close('Cancel')),
  ]);
  const load = () => submission.preview(change.path, change.form ?? {}, describePreview);
  const dialog = openDialog(el('dialog', { class: 'review', 'aria-labelledby': 'review-title' },
    el('h2', { id: 'review-title' }, text(change.title)), submission.feedback, lastButtons));
  load();
}

/**
 * Returns the form that applies a change. If `name` is not null, the user must type it first.
 * @param {string | null} name
 * @param {string} label
 * @param {() => void} apply
 * @param {Element} cancel
 */
function confirmation(name, label, apply, cancel) {
  // A text field cannot take control characters, so they need not be typed.
  const expected = name?.replace(/\p{C}/gu, '');
  const button = el('button', { class: name === null ? 'main' : 'danger', disabled: Boolean(expected) }, label);
  const input = el('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', oninput: () => { button.disabled = input.value.replace(/\p{C}/gu, '') !== expected; } });
  return el('form', { onsubmit: (event) => { event.preventDefault(); apply(); } },
    Boolean(expected) && el('label', { class: 'field' }, el('span', null, 'Type ', el('code', null, text(name)), ' to confirm'), input),
    el('div', { class: 'buttons' }, button, cancel));
}

/**
 * Lists the groups that a change affects.
 * @param {{ group: string, state: string, unread: number }[]} groups
 * @param {(group: any) => string} effect
 */
export function affectedGroups(groups, effect) {
  if (!groups.length) return el('p', { class: 'quiet' }, 'No consumer group has offsets in this topic.');
  return table({}, 'groups', [
    { label: 'Group', cell: (group) => text(group.group) },
    { label: 'State', cell: (group) => (group.state === 'Empty' ? 'no members' : 'has members') },
    { label: 'Effect', cell: effect },
  ], groups);
}

// Forms that change the cluster or show the equivalent command, and the confirmation dialog for deletions.

import { el } from '/assets/dom.js';
import { gapList, notice, openDialog, terminal } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

// Posts the result of `request` to `path`, or to `path/preview`, which only returns the command.
export function change({ title, label, fields, path, request, done, open = false }) {
  const describe = (response) => (response.missing.length
    ? notice('bad', 'Some changes failed.', gapList(response.missing))
    : [notice('good', done(response)), terminal(response.command)]);
  const submit = (event) => {
    event.preventDefault();
    submission.apply(path, request(false), describe);
  };
  const showCommand = () => submission.preview(path, request(true), (response) => terminal(response.command));
  const form = el('form', { class: 'row', onsubmit: submit }, fields,
    el('div', { class: 'buttons' }, el('button', { class: 'main' }, label), el('button', { type: 'button', onclick: showCommand }, 'Show command')));
  const submission = new Submission(form);
  return el('details', { class: 'panel writes', open }, el('summary', null, title), form, submission.feedback);
}

// Returns a button that shows what would be deleted and the equivalent command, and deletes after confirmation.
export function deleteButton(question, path, body, route) {
  return el('button', { type: 'button', class: 'writes', onclick: () => confirmDelete(question, path, body, route) }, 'Delete');
}

function confirmDelete(question, path, body, route) {
  const describe = (response) => {
    route.reload();
    return response.missing.length ? notice('bad', 'Not everything was deleted.', gapList(response.missing)) : dialog.close();
  };
  const remove = (event) => {
    event.preventDefault();
    submission.apply(path, body, describe);
  };
  const form = el('form', { class: 'buttons', onsubmit: remove },
    el('button', { class: 'danger' }, 'Delete'),
    el('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, 'Cancel'));
  const submission = new Submission(form);
  const dialog = openDialog(el('dialog', { 'aria-label': 'Delete?' }, el('p', null, question), submission.feedback, form));
  submission.preview(path, body, (plan) => [plan.is_you && notice('warning', 'You are logged in as this user.'), terminal(plan.command)]);
}

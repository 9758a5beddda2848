// Forms that change the cluster or show the equivalent command, and the confirmation dialog for deletions.

import { el, text } from '/assets/dom.js';
import { gapList, notice, openDialog, terminal } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

// Posts the result of `request` to `path`, or to `path/preview`, which only returns the consequences and the command.
export function change({ title, label, fields, path, request, done, open = false }) {
  const describe = (response) => (response.missing.length
    ? notice('bad', 'Some changes failed.', gapList(response.missing))
    : [notice('good', done(response)), consequences(response, 'Access now'), terminal(response.command)]);
  const submit = (event) => {
    event.preventDefault();
    submission.apply(path, request(false), describe);
  };
  const showCommand = () => submission.preview(path, request(true), describePlan);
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
    if (response.ends_session) {
      dialog.close();
      route.logIn('Your own user was deleted.');
      return null;
    }
    route.reload();
    if (response.missing.length) return notice('bad', 'Not everything was deleted.', gapList(response.missing));
    if (!response.access?.length && !response.warnings?.length) return dialog.close();
    form.replaceChildren(el('button', { type: 'button', onclick: () => dialog.close() }, 'Close'));
    return [notice('good', 'Deleted.'), consequences(response, 'Access now')];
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
  submission.preview(path, body, describePlan);
}

function describePlan(plan) {
  return [consequences(plan, 'Access afterwards'), terminal(plan.command)];
}

// Shows the warnings of a plan or a result, and who has access to the resources of changed ACLs.
function consequences({ warnings = [], access = [] }, heading) {
  const list = (sentences) => el('ul', { class: 'plain' }, sentences.map((sentence) => el('li', null, text(sentence))));
  return [warnings.length > 0 && notice('warning', list(warnings)), access.length > 0 && el('div', { class: 'access' }, el('strong', null, heading), list(access))];
}

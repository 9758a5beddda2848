// Forms that change the cluster or show the equivalent command, and the confirmation dialog for deletions.

import { post } from '/assets/api.js';
import { el, text } from '/assets/dom.js';
import { notice, terminal } from '/assets/parts.js';

// Posts the result of `request` to `path`, or to `path/preview`, which only returns the command.
export function change({ title, label, fields, path, request, done, open = false }) {
  const feedback = el('div', { class: 'feedback', 'aria-live': 'polite' });
  const send = async (event, isPreview) => {
    event.preventDefault();
    try {
      const response = await post(isPreview ? `${path}/preview` : path, request(isPreview));
      const gaps = response.missing.map((gap) => el('li', null, text(gap.what), ': ', text(gap.why)));
      if (isPreview) feedback.replaceChildren(terminal(response.command));
      else if (gaps.length) feedback.replaceChildren(notice('bad', 'Some changes failed.', el('ul', null, gaps)));
      else feedback.replaceChildren(notice('good', ...[done(response)].flat()), terminal(response.command));
    } catch (failure) {
      feedback.replaceChildren(notice('bad', text(failure.message)));
    }
  };
  return el('details', { class: 'panel writes', open }, el('summary', null, title),
    el('form', { class: 'row', onsubmit: (event) => send(event, false) }, fields,
      el('div', { class: 'buttons' }, el('button', { class: 'main' }, label),
        el('button', { type: 'button', onclick: (event) => send(event, true) }, 'Show command'))), feedback);
}

// Returns a button that shows what would be deleted and the equivalent command, and deletes after confirmation.
export function deleteButton(question, path, body, route) {
  return el('button', { type: 'button', class: 'writes', onclick: () => confirmDelete(question, path, body, route) }, 'Delete');
}

async function confirmDelete(question, path, body, route) {
  const feedback = el('div', { 'aria-live': 'polite' });
  const fail = (failure) => feedback.replaceChildren(notice('bad', text(failure.message)));
  const remove = async () => {
    try {
      await post(path, body);
      dialog.close();
      route.reload();
    } catch (failure) {
      fail(failure);
    }
  };
  const dialog = el('dialog', { 'aria-label': 'Delete?', onclose: () => dialog.remove() }, el('p', null, question), feedback,
    el('div', { class: 'buttons' },
      el('button', { type: 'button', class: 'danger', onclick: remove }, 'Delete'),
      el('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, 'Cancel')));
  document.body.append(dialog);
  dialog.showModal();
  try {
    const plan = await post(`${path}/preview`, body);
    feedback.replaceChildren(...[plan.is_you && notice('warning', 'You are logged in as this user.'), terminal(plan.command)].filter(Boolean));
  } catch (failure) {
    fail(failure);
  }
}

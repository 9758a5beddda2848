// What changes something: a form that can be had as a command instead, and a question before what destroys.

import { post } from '/assets/api.js';
import { el, text } from '/assets/dom.js';
import { notice, terminal } from '/assets/parts.js';

// `path` and `path/preview` take what `wish` makes of the fields; the latter answers with the command alone.
export function change({ title, label, fields, path, wish, done, open }) {
  const said = el('div', { class: 'said', 'aria-live': 'polite' });
  const send = async (event, isPreview) => {
    event.preventDefault();
    try {
      const answer = await post(isPreview ? `${path}/preview` : path, wish(isPreview));
      const gaps = answer.missing.map((gap) => el('li', null, text(gap.what), ': ', text(gap.why)));
      if (isPreview) said.replaceChildren(terminal(answer.command));
      else if (gaps.length) said.replaceChildren(notice('bad', 'Some changes failed.', el('ul', null, gaps)));
      else said.replaceChildren(notice('good', ...[done(answer)].flat()), terminal(answer.command));
    } catch (failure) {
      said.replaceChildren(notice('bad', text(failure.message)));
    }
  };
  return el('details', { class: 'panel', open }, el('summary', null, title),
    el('form', { class: 'row', onsubmit: (event) => send(event, false) }, fields,
      el('div', { class: 'buttons' }, el('button', { class: 'main' }, label),
        el('button', { type: 'button', onclick: (event) => send(event, true) }, 'Show command'))), said);
}

// Shows what would be destroyed and the command that does it; does it when somebody says so.
export function remover(question, path, body, place) {
  return el('button', { type: 'button', onclick: () => ask(question, path, body, place) }, 'Delete');
}

async function ask(question, path, body, place) {
  const said = el('div', { 'aria-live': 'polite' });
  const fail = (failure) => said.replaceChildren(notice('bad', text(failure.message)));
  const remove = async () => {
    try {
      await post(path, body);
      dialog.close();
      place.reload();
    } catch (failure) {
      fail(failure);
    }
  };
  const dialog = el('dialog', { 'aria-label': 'Delete?', onclose: () => dialog.remove() }, el('p', null, question), said,
    el('div', { class: 'buttons' },
      el('button', { type: 'button', class: 'danger', onclick: remove }, 'Delete'),
      el('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, 'Cancel')));
  document.body.append(dialog);
  dialog.showModal();
  try {
    const plan = await post(`${path}/preview`, body);
    said.replaceChildren(...[plan.is_you && notice('warning', 'You are logged in as this user.'), terminal(plan.command)].filter(Boolean));
  } catch (failure) {
    fail(failure);
  }
}

// Writes a copy of a message to its own topic or another, after a preview.

import { post } from '/assets/api.js';
import { address, el, link, text } from '/assets/dom.js';
import { plural } from '/assets/format.js';
import { field, notice, terminal } from '/assets/parts.js';

/**
 * @param {string} topic
 * @param {{ partition: number, offset: number }} row
 */
export function resendButton(topic, row) {
  return el('button', { type: 'button', class: 'writes resend', onclick: () => openDialog(topic, row) }, 'Resend…');
}

/**
 * @param {string} topic
 * @param {{ partition: number, offset: number }} row
 */
function openDialog(topic, row) {
  const path = address('topics', topic, 'messages', row.partition, row.offset, 'resend');
  const target = el('input', { name: 'topic', value: topic, required: true, spellcheck: 'false' });
  const partition = el('input', { name: 'partition', type: 'number', min: 0, placeholder: 'automatic' });
  const feedback = el('div', { 'aria-live': 'polite' });
  /** @type {object | null} The previewed request. Only this is ever sent. */
  let plan = null;
  let edits = 0;
  const setPlan = (/** @type {object | null} */ next) => {
    plan = next;
    confirm.disabled = !plan;
  };
  const fail = (/** @type {any} */ failure) => feedback.replaceChildren(notice('bad', text(failure.message)));
  const preview = async () => {
    const edit = edits;
    try {
      const response = await post(`${path}/preview`, { topic: target.value.trim(), partition: partition.value === '' ? null : Number(partition.value) });
      if (edit !== edits) return;
      setPlan({ topic: response.topic, partition: response.partition, source: response.source });
      feedback.replaceChildren(describe(response), terminal(response.command));
    } catch (failure) {
      if (edit === edits) fail(failure);
    }
  };
  const send = async () => {
    const request = plan;
    setPlan(null);
    try {
      const written = await post(path, request);
      const view = link(address('topics', written.topic, 'messages', written.partition, written.offset), 'View it');
      view.addEventListener('click', () => dialog.close());
      feedback.replaceChildren(notice('good', 'Written to ', text(written.topic), `, partition ${written.partition}, at offset ${written.offset}. `, view));
    } catch (failure) {
      fail(failure);
    }
    close.focus();
  };
  const invalidate = () => {
    edits += 1;
    setPlan(null);
    feedback.replaceChildren();
  };
  const confirm = el('button', { type: 'button', class: 'main', disabled: true, onclick: send }, 'Resend');
  const close = el('button', { type: 'button', onclick: () => dialog.close() }, 'Close');
  const dialog = el('dialog', { 'aria-label': 'Resend a message', onclose: () => dialog.remove() },
    el('p', null, el('strong', null, `Resend the message at partition ${row.partition}, offset ${row.offset}`)),
    el('form', { class: 'row', oninput: invalidate, onsubmit: (/** @type {Event} */ event) => { event.preventDefault(); preview(); } },
      field('To topic', target), field('Partition', partition), el('button', null, 'Preview')),
    feedback, el('div', { class: 'buttons' }, confirm, close));
  document.body.append(dialog);
  dialog.showModal();
  preview();
}

/** @param {{ topic: string, partition: number, key_bytes: number | null, value_bytes: number | null, header_count: number }} plan */
function describe(plan) {
  const part = (/** @type {string} */ name, /** @type {number | null} */ bytes) => (bytes === null ? `no ${name}` : `a ${name} of ${plural(bytes, 'byte')}`);
  return notice('warning', 'This writes a new message to ', el('strong', null, text(plan.topic), `, partition ${plan.partition}`),
    `, with ${part('key', plan.key_bytes)}, ${part('value', plan.value_bytes)} and ${plural(plan.header_count, 'header')}, exactly as stored. It gets the current time. `,
    plan.value_bytes === null ? 'In a compacted topic, it deletes the key.' : 'Consumers will process it like any other.');
}

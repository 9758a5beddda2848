// Writes a copy of a message to its own topic or another, after a preview.

import { address, el, link, text } from '/assets/dom.js';
import { plural } from '/assets/format.js';
import { field, notice, openDialog, terminal } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

/**
 * @param {string} topic
 * @param {{ partition: number, offset: number, digest: string }} row
 * @param {(message: any) => Node} summarize renders the message that a preview has read
 */
export function resendButton(topic, row, summarize) {
  return el('button', { type: 'button', class: 'writes resend', onclick: () => resend(topic, row, summarize) }, 'Resend…');
}

/**
 * @param {string} topic
 * @param {{ partition: number, offset: number, digest: string }} row
 * @param {(message: any) => Node} summarize renders the message that a preview has read
 */
function resend(topic, row, summarize) {
  const path = address('topics', topic, 'messages', row.partition, row.offset, 'resend');
  const target = el('input', { name: 'topic', value: topic, required: true, spellcheck: 'false' });
  const partition = el('input', { name: 'partition', type: 'number', min: 0, placeholder: 'automatic' });
  const describeWritten = (/** @type {any} */ written) => notice('good', 'Written to ', text(written.topic), `, partition ${written.partition}, at offset ${written.offset}. `,
    link(address('topics', written.topic, 'messages', written.partition, written.offset), 'View it'));
  const send = (/** @type {any} */ plan) => {
    close.focus();
    submission.apply(path, { topic: plan.topic, partition: plan.partition, source: plan.source }, describeWritten, { uncertain: mayBeWritten(plan.topic) });
  };
  const preview = () => submission.preview(path, { topic: target.value.trim(), partition: partition.value === '' ? null : Number(partition.value), source: row.digest },
    (plan) => [summarize(plan.message), describe(plan), terminal(plan.command), el('button', { type: 'button', class: 'main', onclick: () => send(plan) }, 'Resend')]);
  const form = el('form', { class: 'row', onsubmit: (/** @type {Event} */ event) => { event.preventDefault(); preview(); } },
    field('To topic', target), field('Partition', partition), el('button', null, 'Preview'));
  const submission = new Submission(form);
  const close = el('button', { type: 'button', onclick: () => dialog.close() }, 'Close');
  const dialog = openDialog(el('dialog', { 'aria-label': 'Resend a message' },
    el('p', null, el('strong', null, `Resend the message at partition ${row.partition}, offset ${row.offset}`)),
    form, submission.feedback, el('div', { class: 'buttons' }, close)));
  preview();
}

/** Describes a write whose outcome is unknown. @param {string} topic */
export function mayBeWritten(topic) {
  const messages = el('a', { href: address('topics', topic, 'messages'), target: '_blank', 'data-plain': true }, 'the newest messages');
  return ['The message may have been written. Check ', messages, ' before you send it again.'];
}

/** @param {{ topic: string, partition: number, message: { key_bytes: number | null, value_bytes: number | null, header_count: number } }} plan */
function describe(plan) {
  const part = (/** @type {string} */ name, /** @type {number | null} */ bytes) => (bytes === null ? `no ${name}` : `a ${name} of ${plural(bytes, 'byte')}`);
  return notice('warning', 'This writes a new message to ', el('strong', null, text(plan.topic), `, partition ${plan.partition}`),
    `, with ${part('key', plan.message.key_bytes)}, ${part('value', plan.message.value_bytes)} and ${plural(plan.message.header_count, 'header')}, exactly as stored. It gets the current time. `,
    plan.message.value_bytes === null ? 'In a compacted topic, it deletes the key.' : 'Consumers will process it like any other.');
}

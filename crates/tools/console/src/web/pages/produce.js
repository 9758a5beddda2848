// The form that produces one message.

import { address, el, link } from '/assets/dom.js';
import { mayBeWritten } from '/assets/messages/resend.js';
import { field, notice, topicTabs } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

export const produce = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['produce']),
  api: (route) => address(...route.parts),
  writes: true,
  draw: (data, { keep }) => (keep.form ??= messageForm(data)),
};

/** @param {{ name: string, partition_list: { partition: number }[] }} data */
function messageForm(data) {
  const path = address('topics', data.name, 'messages');
  const key = el('input', { id: 'key', placeholder: 'no key' });
  const value = el('textarea', { id: 'value', rows: 8, spellcheck: 'false' });
  const isNull = el('input', { type: 'checkbox', onchange: () => { value.disabled = isNull.checked; } });
  const isRaw = el('input', { id: 'raw', type: 'checkbox' });
  const headers = el('textarea', { id: 'headers', rows: 2, spellcheck: 'false', placeholder: 'name=value' });
  const partition = el('select', null, el('option', { value: '' }, 'Chosen by key'), data.partition_list.map((row) => el('option', { value: row.partition }, row.partition)));
  const describe = (written) => {
    const schemas = ['key', 'value'].filter((part) => written[`${part}_schema`]).map((part) => `The ${part} has schema ${written[`${part}_schema`]}. `);
    return notice('good', `Written to partition ${written.partition} at offset ${written.offset}. ${schemas.join('')}`,
      link(`${path}/${written.partition}/${written.offset}`, 'View it'), ' · ', link(path, 'All messages'));
  };
  const submit = (event) => {
    event.preventDefault();
    const record = {
      partition: partition.value === '' ? null : Number(partition.value),
      key: key.value === '' ? null : key.value,
      value: isNull.checked ? null : value.value,
      headers: headers.value.split('\n').filter((line) => line.trim()).map(header),
      raw: isRaw.checked,
    };
    submission.apply(path, record, describe, { uncertain: mayBeWritten(data.name) });
  };
  const form = el('form', { onsubmit: submit },
    field('Key', key, 'Messages with the same key stay in order, in one partition.'),
    field('Value', value, 'If the topic has a schema, enter JSON: it is encoded with the latest version.'),
    el('label', { class: 'check' }, isNull, ' null instead of a value: in a compacted topic this deletes the key'),
    el('label', { class: 'check' }, isRaw, ' without a schema: write the key and value exactly as entered'),
    field('Headers', headers, 'One per line, as name=value or name: value.'),
    field('Partition', partition),
    el('button', { class: 'main' }, 'Write message'));
  const submission = new Submission(form);
  submission.feedback.id = 'feedback';
  return el('div', { class: 'narrow' }, form, submission.feedback);
}

/** Splits a line at its first `=` or `:`. A name alone has a null value. @param {string} line */
function header(line) {
  const at = line.search(/[=:]/);
  return at < 0 ? [line.trim(), null] : [line.slice(0, at).trim(), line.slice(at + 1).trim()];
}

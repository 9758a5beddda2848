// The form that produces one message.

import { post } from '/assets/api.js';
import { address, el, link, text } from '/assets/dom.js';
import { field, notice, topicTabs } from '/assets/parts.js';

export const produce = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['produce']),
  api: (route) => address(...route.parts),
  writes: true,
  draw(data) {
    const key = el('input', { id: 'key', placeholder: 'no key' });
    const value = el('textarea', { id: 'value', rows: 8, spellcheck: 'false' });
    const isNull = el('input', { type: 'checkbox', onchange: () => { value.disabled = isNull.checked; } });
    const isRaw = el('input', { id: 'raw', type: 'checkbox' });
    const headers = el('textarea', { rows: 2, spellcheck: 'false', placeholder: 'name: value' });
    const partition = el('select', null, el('option', { value: '' }, 'Chosen by key'), data.partition_list.map((row) => el('option', { value: row.partition }, row.partition)));
    const feedback = el('div', { id: 'feedback' });
    const submit = async (event) => {
      event.preventDefault();
      const record = {
        partition: partition.value === '' ? null : Number(partition.value),
        key: key.value === '' ? null : key.value,
        value: isNull.checked ? null : value.value,
        headers: headers.value.split('\n').filter((line) => line.trim()).map(pair),
        raw: isRaw.checked,
      };
      try {
        const written = await post(address('topics', data.name, 'messages'), record);
        const path = address('topics', data.name, 'messages');
        const schemas = ['key', 'value'].filter((part) => written[`${part}_schema`]).map((part) => `The ${part} has schema ${written[`${part}_schema`]}. `);
        feedback.replaceChildren(notice('good', `Written to partition ${written.partition} at offset ${written.offset}. ${schemas.join('')}`,
          link(`${path}/${written.partition}/${written.offset}`, 'View it'), ' · ', link(path, 'All messages')));
      } catch (failure) {
        feedback.replaceChildren(notice('bad', text(failure.message)));
      }
    };
    return el('form', { class: 'narrow', onsubmit: submit },
      field('Key', key, 'Messages with the same key stay in order, in one partition.'),
      field('Value', value, 'If the topic has a schema, enter JSON: it is encoded with the latest version.'),
      el('label', { class: 'check' }, isNull, ' null instead of a value: in a compacted topic this deletes the key'),
      el('label', { class: 'check' }, isRaw, ' without a schema: write the key and value exactly as entered'),
      field('Headers', headers, 'One per line.'),
      field('Partition', partition),
      el('button', { class: 'main' }, 'Write message'), feedback);
  },
};

function pair(line) {
  const at = line.indexOf(':');
  return at < 0 ? [line.trim(), null] : [line.slice(0, at).trim(), line.slice(at + 1).trim()];
}

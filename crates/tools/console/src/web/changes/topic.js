// A topic's Manage tab: add and move partitions, empty the topic, delete it.

import { affectedGroups, review } from '/assets/changes/dialog.js';
import { moveForm } from '/assets/changes/moves.js';
import { address, el, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { field, notice, table, topicTabs } from '/assets/parts.js';

export const manage = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['manage']),
  api: (route) => address(...route.parts),
  writes: true,
  draw(topic, route) {
    const { message } = route.keep;
    const done = (sentence) => {
      route.keep.message = sentence;
      route.reload();
    };
    const move = panel('Move partitions', 'Copies replicas to other brokers while the topic stays available. The first broker of a partition becomes its preferred leader.', moveForm(topic, route));
    if (topic.is_protected) return [notice('warning', 'This is an internal topic. The console only moves its partitions.'), move];
    return [
      message && notice('good', message),
      panel('Add partitions', `The topic has ${plural(topic.partitions, 'partition')}. Partitions cannot be removed again.`, partitionsForm(topic, done)),
      move,
      panel('Empty the topic', 'Deletes its records, and keeps its settings and the offsets of its groups.',
        el('button', { type: 'button', id: 'empty', class: 'risky', onclick: () => empty(topic.name, done) }, 'Empty…')),
      panel('Delete the topic', 'Deletes its records, its settings and the offsets of its groups.',
        el('button', { type: 'button', id: 'delete', class: 'risky', onclick: () => remove(topic.name, route) }, 'Delete…')),
    ];
  },
};

/**
 * @param {string} title
 * @param {string} description
 * @param {Element} control
 */
function panel(title, description, control) {
  return el('section', { class: 'panel action' }, el('h2', null, title), el('p', { class: 'quiet' }, description), control);
}

/**
 * @param {{ name: string, partitions: number }} topic
 * @param {(sentence: string) => void} done
 */
function partitionsForm(topic, done) {
  const total = el('input', { id: 'partition-count', type: 'number', required: true, min: topic.partitions + 1, max: 1_000_000 });
  const submit = (event) => {
    event.preventDefault();
    review({
      title: `Add partitions to ${topic.name}`,
      label: 'Add partitions',
      path: address('topics', topic.name, 'partitions'),
      form: { count: Number(total.value) },
      describe: describeGrowth,
      done: (result) => done(`The topic has ${plural(result.partitions, 'partition')} now.`),
    });
  };
  return el('form', { class: 'row', onsubmit: submit }, field('New total', total), el('button', null, 'Preview…'));
}

/** @param {{ from: number, to: number, sample: any, groups: any[] }} preview */
function describeGrowth({ from, to, sample, groups }) {
  const key = (example) => el('code', null, text(example.key.text ?? `0x${example.key.hex}`), example.key.bytes && '…');
  return [
    el('p', null, `The topic grows from ${count(from)} to `, el('strong', null, plural(to, 'partition')), '. Existing records stay where they are.', sample.keys === 0 && ' No key was found in them.'),
    sample.examples.length > 0 && table({}, 'keys', [
      { label: 'Example key', cell: key },
      { label: 'Found in partition', number: true, cell: (example) => example.from },
      { label: 'Afterwards', number: true, cell: (example) => example.to ?? 'unknown' },
    ], sample.examples),
    affectedGroups(groups, (group) => (group.state === 'Empty' ? 'has no offsets for the new partitions' : 'rebalances')),
  ];
}

/**
 * @param {string} name
 * @param {(sentence: string) => void} done
 */
function empty(name, done) {
  review({
    title: `Empty ${name}`,
    label: 'Delete the records',
    path: address('topics', name, 'empty'),
    describe: () => el('p', null, 'Records that arrive after this preview are kept.'),
    done: () => done('The records were deleted.'),
  });
}

/**
 * @param {string} name
 * @param {{ go: (path: string) => void }} route
 * @param {boolean} [withNewRecords] Whether records that arrive after the preview are deleted too.
 */
function remove(name, route, withNewRecords = false) {
  review({
    title: `Delete ${name}`,
    label: 'Delete the topic',
    path: address('topics', name, 'delete'),
    form: { with_new_records: withNewRecords },
    alternative: withNewRecords ? undefined : { label: 'Delete with new records…', open: () => remove(name, route, true) },
    describe: () => !withNewRecords && el('p', null, 'If more records arrive before you confirm, nothing is deleted.'),
    done: (result) => route.go(result.undelete_until === null ? '/topics' : '/deleted-topics'),
  });
}

// The deleted topics that can still be undeleted.

import { review } from '/assets/changes/dialog.js';
import { address, el, text } from '/assets/dom.js';
import { count, duration, plural, timeToSecond } from '/assets/format.js';
import { noneVisible, table } from '/assets/parts.js';

export const deletedTopics = {
  title: () => 'Recently deleted topics',
  api: () => '/deleted-topics',
  every: 2,
  draw: (data, route) => [
    el('p', null, 'A deleted topic can be restored until its file.delete.delay.ms has passed.'),
    table(route.keep, 'deleted', [
      { label: 'Topic', by: (row) => row.topic, cell: (row) => [text(row.topic), ' ', el('span', { class: 'quiet id' }, row.id)] },
      { label: 'Partitions', number: true, by: (row) => row.partitions, cell: (row) => count(row.partitions) },
      { label: 'Time left', number: true, by: (row) => row.left_ms, cell: (row) => duration(row.left_ms) },
      { label: 'Until', cell: (row) => (row.left_ms < 1e13 ? timeToSecond(row.until) : '–') },
      { label: 'Action', writes: true, cell: (row) => el('button', { type: 'button', onclick: () => undelete(row, route) }, 'Undelete…') },
    ], data.deleted_topics, { search: (row) => row.topic, hint: 'Search topics', none: data.missing.length ? 'No deleted topic is known.' : noneVisible(data, 'deleted topics', 'No topic can be restored.') }),
  ],
};

/**
 * @param {{ topic: string, id: string }} deleted
 * @param {{ go: (path: string) => void }} route
 */
function undelete({ topic, id }, route) {
  review({
    title: `Undelete ${topic}`,
    label: 'Undelete',
    path: address('deleted-topics', id, 'undelete'),
    describe: (preview) => el('p', null, `This restores the topic’s ${plural(preview.partitions, 'partition')} with their records, its settings and the offsets of its groups. `,
      el('strong', null, `It is possible for another ${duration(preview.left_ms)}.`)),
    done: () => route.go(address('topics', topic)),
  });
}

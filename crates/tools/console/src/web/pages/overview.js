// Cluster health and current problems.

import { el, link, text } from '/assets/dom.js';
import { count, size } from '/assets/format.js';
import { gaps, topicLink } from '/assets/parts.js';

export const overview = {
  title: () => 'Overview',
  api: () => '/',
  every: 5,
  tellsGaps: true,
  draw(data) {
    const kind = data.findings.some((finding) => finding.level === 'bad') ? 'bad' : data.is_well ? 'good' : 'warning';
    const sign = { good: '✓', warning: '!', bad: '✕' }[kind];
    return [
      el('section', { class: `state ${kind}` },
        el('span', { class: 'sign', 'aria-hidden': 'true' }, sign),
        el('p', { role: 'status' }, data.sentence)),
      data.findings.length > 0 && el('ol', { class: 'findings' }, data.findings.map(finding)),
      gaps(data.missing),
      el('dl', { class: 'facts' },
        fact('Brokers', data.brokers_up === data.brokers ? count(data.brokers) : `${data.brokers_up} of ${data.brokers}`, '/brokers'),
        fact('Topics', count(data.topics), '/topics'),
        fact('Partitions', count(data.partitions), '/topics')),
      data.topics === 0 ? first() : largest(data.largest),
    ];
  },
};

function finding({ level, what, remedy, page }) {
  return el('li', { class: level }, el('p', null, el('strong', null, text(what)), '.'), el('p', null, remedy, ' ', link(page, 'Details')));
}

function fact(name, value, path) {
  return el('div', null, el('dt', null, name), el('dd', null, link(path, value)));
}

function largest(topics) {
  if (!topics.length) return null;
  return el('section', null, el('h2', null, 'Largest topics'),
    el('ul', { class: 'bars' }, topics.map((topic) => el('li', null, topicLink(topic.topic), el('progress', { max: topics[0].bytes, value: topic.bytes, 'aria-hidden': 'true' }), el('span', null, size(topic.bytes))))));
}

function first() {
  return el('section', { class: 'first' }, el('h2', null, 'A first message'),
    el('p', null, 'There are no topics yet. ', link('/topics', 'Create one'), ', then write a message into it and see it arrive.'));
}

// Cluster health, current problems and consumer lag.

import { el, link, text } from '/assets/dom.js';
import { problemList } from '/assets/findings.js';
import { count, duration, plural, size } from '/assets/format.js';
import { historyCharts } from '/assets/history.js';
import { groupStatus } from '/assets/pages/groups.js';
import { empty, gaps, groupLink, mark, noneVisible, table, topicLink } from '/assets/parts.js';

export const overview = {
  title: () => 'Overview',
  api: () => '/',
  every: 5,
  tellsGaps: true,
  draw(data, { keep }) {
    const kind = data.findings.some((finding) => finding.level === 'bad') ? 'bad' : data.is_well ? 'good' : 'warning';
    const sign = { good: '✓', warning: '!', bad: '✕' }[kind];
    return [
      el('section', { class: `state ${kind}` },
        el('span', { class: 'sign', 'aria-hidden': 'true' }, sign),
        el('p', { role: 'status' }, headline(data))),
      ...(data.problems.length > 0 ? problemList(keep, data.problems) : []),
      data.lag.groups > 0 && consumerLag(data.lag, data.findings),
      gaps(data.missing),
      el('dl', { class: 'facts' },
        fact('Brokers', data.brokers_up === data.brokers ? count(data.brokers) : `${data.brokers_up} of ${data.brokers}`, '/brokers'),
        fact('Topics', count(data.topics), '/topics'),
        fact('Partitions', count(data.partitions), '/topics'),
        fact('Groups', count(data.lag.groups), '/groups')),
      ...(data.topics === 0 ? [data.is_subject_to_acls ? empty(noneVisible(data, 'topics', '')) : first()] : [!data.is_restricted && historyCharts(keep, '/history'), largest(data.largest)]),
    ];
  },
};

/**
 * Names the root cause of the most urgent problem, if it has consequences.
 * @param {{ sentence: string, problems: any[] }} data
 */
function headline({ sentence, problems: [first] }) {
  if (!first?.consequences.length) return sentence;
  // The text after a colon is an error message, which the list below shows.
  const causes = first.causes.slice(0, 3).map((cause) => `${cause.what.split(': ')[0]}. `);
  return [text(causes.join('')), el('span', { class: 'verdict' }, sentence)];
}

/**
 * @param {{ groups: number, measured: number, lagging: number, is_partial: boolean, furthest_behind: any[] }} lag
 * @param {{ subject: string }[]} findings
 */
function consumerLag({ groups, measured, lagging, is_partial, furthest_behind }, findings) {
  const rows = furthest_behind.map((group) => ({ ...group, findings: findings.filter((it) => it.subject === `group ${group.id}`) }));
  const scope = plural(measured, measured < groups ? 'checked group' : 'group');
  return el('section', { class: 'lag' },
    el('header', null, el('h2', null, 'Consumer lag'), el('span', { class: 'quiet' }, lagging ? `Lag in ${count(lagging)} of ${scope}` : measured > 0 && `No lag in ${scope}`), link('/groups', 'All groups')),
    lagging > 0 && table({}, 'lag', LAG, rows),
    is_partial && el('p', { class: 'note' }, el('strong', null, 'Partial result. '),
      measured < groups ? `${count(measured)} of ${plural(groups, 'group')} were checked, starting with those that were furthest behind in recent samples.` : 'The age of the oldest unread record was not read in every partition.'));
}

const LAG = [
  { label: 'Group', cell: (group) => groupLink(group.id) },
  { label: 'State', cell: groupStatus },
  { label: 'Lag', number: true, cell: (group) => plural(group.lag, 'record') },
  { label: 'Oldest unread', number: true, cell: age },
];

/** @param {{ behind_ms: number | null, is_age_partial: boolean, is_far_behind: boolean, is_healthy: boolean }} group */
function age({ behind_ms, is_age_partial, is_far_behind, is_healthy }) {
  if (behind_ms === null || is_age_partial && behind_ms < 1000) return el('span', { class: 'quiet' }, 'unknown');
  const words = `${is_age_partial ? '≥ ' : ''}${duration(behind_ms)}`;
  return is_far_behind && !is_healthy ? mark('warning', words) : words;
}

function fact(name, value, path) {
  return el('div', null, el('dt', null, name), el('dd', null, link(path, value)));
}

function largest(topics) {
  if (!topics.length) return null;
  return el('section', null, el('h2', null, 'Largest topics, all replicas'),
    el('ul', { class: 'bars' }, topics.map((topic) => el('li', null, topicLink(topic.topic), el('progress', { max: topics[0].bytes, value: topic.bytes, 'aria-hidden': 'true' }), el('span', null, size(topic.bytes))))));
}

function first() {
  return el('section', { class: 'first' }, el('h2', null, 'A first message'),
    el('p', null, 'There are no topics yet. ', el('span', { class: 'writes' }, link('/topics', 'Create one'), ', then write a message into it and see it arrive.')));
}

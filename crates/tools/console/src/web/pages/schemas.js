// The schema registry: subjects, versions with a diff, and compatibility levels.

import { change } from '/assets/change.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { field, mark, noneVisible, notice, table, topicTabs } from '/assets/parts.js';

const LEVELS = [
  ['BACKWARD', 'a new version can read the previous one'],
  ['BACKWARD_TRANSITIVE', 'a new version can read all earlier ones'],
  ['FORWARD', 'the previous version can read a new one'],
  ['FORWARD_TRANSITIVE', 'all earlier versions can read a new one'],
  ['FULL', 'both directions, with the previous version'],
  ['FULL_TRANSITIVE', 'both directions, with all earlier versions'],
  ['NONE', 'any change is allowed'],
];
const CHANGES = { '+': 'added', '-': 'removed' };

const withQuery = (path, route) => path + (String(route.query) && `?${route.query}`);

export const subjects = {
  title: () => 'Schemas',
  api: (route) => withQuery('/schemas', route),
  draw(data, route) {
    const search = el('input', { type: 'search', value: route.query.get('search') ?? '' });
    const submit = (event) => {
      event.preventDefault();
      route.go(search.value ? `/schemas?${new URLSearchParams({ search: search.value })}` : '/schemas');
    };
    const none = route.query.get('search') ? 'No subject matches.' : `${noneVisible(data, 'schemas', 'There are no schemas yet.')} Serializers register them, and so does “ottla schema register”.`;
    return [
      el('form', { class: 'panel row', onsubmit: submit }, field('Subject contains', search), el('button', { class: 'main' }, 'Search')),
      ...subjectTable(data, route, none),
      (route.keep.level ??= levelForm(null, data.compatibility, route)),
    ];
  },
};

export const topicSchemas = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['schemas']),
  api: (route) => address(...route.parts),
  draw: (data, route) => [
    data.validation && el('p', null, describeValidation(data.validation)),
    ...subjectTable(data, route, 'No subject is named after this topic.'),
  ],
};

function describeValidation(settings) {
  const is = (name, value) => settings[name]?.trim().toLowerCase() === value;
  const parts = ['key', 'value'].filter((part) => is(`confluent.${part}.schema.validation`, 'true')).map((part) => `${part}s`);
  if (!parts.length) return 'The broker does not validate this topic’s records.';
  const checked = is('ottla.schema.validation.payload', 'true') ? 'schema ids and payloads' : 'schema ids';
  const outcome = is('ottla.schema.validation.mode', 'audit') ? 'only counts' : 'rejects';
  return `The broker checks the ${checked} of ${parts.join(' and ')}, and ${outcome} invalid records.`;
}

function subjectTable(data, { keep }, none) {
  const unknown = () => el('span', { class: 'quiet' }, 'unknown');
  const column = (label, name, number) => ({ label, number, by: (row) => row[name] ?? (number ? null : ''), cell: (row) => (row[name] === null ? unknown() : text(row[name])) });
  const columns = [
    { label: 'Subject', by: (row) => row.name, cell: (row) => link(address('schemas', row.name), text(row.name)) },
    column('Format', 'format'), column('Compatibility', 'compatibility'), column('Latest version', 'version', true), column('Id', 'id', true),
  ];
  return [
    table(keep, 'subjects', columns, data.subjects, { none }),
    data.matching > data.subjects.length && el('p', { class: 'quiet' }, `These are the first ${count(data.subjects.length)} of ${plural(data.matching, 'subject')}. Search to find the others.`),
  ];
}

export const subject = {
  title: (route) => route.parts[1],
  api: (route) => withQuery(address(...route.parts), route),
  draw: (data, route) => [
    versionForm(data, route),
    ...definition(data),
    data.diff && comparison(data),
    data.compatibility && el('p', { id: 'level' }, 'New versions must meet ', el('strong', null, text(data.compatibility)), data.is_inherited ? ', which this subject inherits.' : ', which is set for this subject.'),
    (route.keep.level ??= levelForm(route.parts[1], data.is_inherited ? '' : data.compatibility, route)),
  ],
};

export const schemaById = {
  title: (route) => `Schema ${route.parts[1]}`,
  api: (route) => withQuery(address(...route.parts), route),
  draw: (data) => [data.subject !== null && el('p', null, 'Registered as ', versionLink(data), '.'), ...definition(data)],
};

function versionLink({ subject, version }) {
  return link(`${address('schemas', subject)}?version=${version}`, text(subject), `, version ${version}`);
}

function versionForm(data, route) {
  const select = (versions, selected, query) => el('select', { onchange: (event) => route.go(`${address(...route.parts)}?${query(event.target.value)}`) },
    selected === undefined && el('option', { selected: true, disabled: true }, 'none'),
    versions.toReversed().map((version) => el('option', { value: version, selected: version === selected }, version)));
  const others = data.versions.filter((version) => version !== data.version);
  return el('div', { class: 'panel row' },
    field('Version', select(data.versions, data.version, (version) => `version=${version}`)),
    others.length > 0 && field('Compare with version', select(others, data.against, (against) => `version=${data.version}&against=${against}`)));
}

function definition(data) {
  const references = data.references.map((reference) => el('li', null, el('code', null, text(reference.name)), ' is ', versionLink(reference)));
  return [
    el('p', { class: 'quiet' }, text(data.format), data.id !== null && `, id ${data.id}`, data.guid !== null && `, GUID ${data.guid}`),
    el('pre', { tabindex: 0 }, text(data.text)),
    references.length > 0 && el('section', null, el('h2', null, 'References'), el('ul', { class: 'plain' }, references)),
  ];
}

function comparison({ against, compatibility, diff, verdict }) {
  const hunk = (lines) => el('pre', { class: 'diff', tabindex: 0 }, lines.map((line) => el('div', { class: CHANGES[line[0]] }, text(line))));
  const level = compatibility ? [' (', text(compatibility), ')'] : null;
  return el('section', null,
    el('h2', null, `Changes from version ${against}`),
    verdict && el('p', null, verdict.is_compatible ? mark('good', 'compatible') : mark('bad', 'incompatible'), level),
    verdict?.messages.length > 0 && notice(verdict.is_compatible ? 'warning' : 'bad', el('ul', null, verdict.messages.map((message) => el('li', null, text(message))))),
    diff.hunks.length ? diff.hunks.map(hunk) : el('p', { class: 'quiet' }, 'The texts are equal. The versions differ in their references, metadata or rules.'),
    diff.omitted_lines > 0 && el('p', { class: 'quiet' }, `${plural(diff.omitted_lines, 'more line')} not shown. “ottla schema diff” prints them all.`));
}

// Without a subject, the form sets the global level. An empty level is inherited. A user who may not read the level gets no form.
function levelForm(name, current, route) {
  if (current === undefined) return null;
  const level = el('select', { name: 'level' },
    LEVELS.map(([value, meaning]) => el('option', { value, selected: value === current }, `${value}: ${meaning}`)),
    name !== null && el('option', { value: '', selected: current === '' }, 'Inherit: remove all settings of this subject'));
  return change({
    title: name === null ? 'Default compatibility level' : 'Compatibility level',
    label: 'Set',
    open: true,
    fields: field('New versions must meet', level),
    path: '/schema-compatibility',
    request: () => ({ subject: name, level: level.value || null }),
    done(response) {
      route.reload();
      return response.level ? `The level is now ${response.level}.` : 'The subject now inherits its settings.';
    },
  });
}

// ACLs, SCRAM users and quotas.

import { deleteButton } from '/assets/change.js';
import { address, el, text } from '/assets/dom.js';
import { count, size } from '/assets/format.js';
import { empty, mark, table } from '/assets/parts.js';
import { allow } from '/assets/pages/allow.js';
import { newUser, password, quota } from '/assets/pages/limits.js';

export const acls = {
  title: () => 'ACLs',
  api: () => '/acls',
  draw(data, route) {
    const { keep } = route;
    if (!data.is_on) return empty('ACLs are disabled: anyone who can connect has full access. ', el('code', null, 'authorizer.class.name'), ' enables them.');
    const deleteColumn = { label: '', number: true, cell: (row) => deleteButton(['Delete this ACL? ', describeAcl(row)], '/acls/delete', [row], route) };
    return [
      table(keep, 'acls', [...ACLS, deleteColumn], data.acls, { search: (row) => `${row.principal} ${row.name} ${row.operation}`, hint: 'Search users, names and operations', none: 'There are no ACLs.' }),
      (keep.allow ??= allow(data, route)),
    ];
  },
};

const describeAcl = (row) => el('strong', null, text(row.principal), ` ${row.may ? 'may' : 'may not'} ${row.operation === 'everything' ? 'do everything' : row.operation}: ${row.kind} `, text(row.name), row.is_prefix && '…', row.host !== '*' && [' from ', text(row.host)]);

const ACLS = [
  { label: 'Principal', by: (row) => row.principal, cell: (row) => text(row.principal) },
  { label: 'Permission', by: (row) => String(row.may), cell: (row) => (row.may ? mark('good', 'allow') : mark('bad', 'deny')) },
  { label: 'Operation', by: (row) => row.operation, cell: (row) => row.operation },
  { label: 'Resource type', by: (row) => row.kind, cell: (row) => row.kind },
  { label: 'Name', by: (row) => row.name, cell: (row) => (row.name === '*' && !row.is_prefix ? 'all' : [text(row.name), row.is_prefix && el('span', { class: 'quiet' }, ' (prefix)')]) },
  { label: 'Host', by: (row) => row.host, cell: (row) => (row.host === '*' ? 'anywhere' : text(row.host)) },
];

export const users = {
  title: () => 'Users and quotas',
  api: () => '/users',
  draw: (data, route) => [
    el('h2', null, 'SCRAM users'),
    data.users && table(route.keep, 'users', [...USERS, deleteUserColumn(route)], data.users, { search: (row) => row.name, hint: 'Search users', none: 'There are no SCRAM users. Users defined in a JAAS configuration or by certificates are not listed here.' }),
    (route.keep.newUser ??= newUser(data.mechanisms, route)),
    (route.keep.password ??= password(route)),
    el('h2', null, 'Quotas'),
    data.quotas && table(route.keep, 'quotas', [...QUOTAS, deleteQuotaColumn(route)], data.quotas, { none: 'No quotas are set.' }),
    (route.keep.quota ??= quota(route)),
  ],
};

const deleteUserColumn = (route) => ({
  label: '', number: true,
  cell: (row) => deleteButton(['Delete the user ', el('strong', null, text(row.name)), '? Its ACLs and quotas are kept.'],
    address('users', row.name, 'delete'), {}, route),
});

const deleteQuotaColumn = (route) => ({
  label: '', number: true,
  cell(row) {
    const limits = Object.fromEntries(Object.keys(row.limits).map((name) => [name, null]));
    return deleteButton(['Delete all limits for ', describeEntity(row), '?'], '/quotas', { for: row.for, limits }, route);
  },
});

const describeEntity = (row) => row.for.map((part, index) => [index > 0 && ', ', part.type, ' ', part.name === null ? '(default)' : el('strong', null, text(part.name))]);

const USERS = [
  { label: 'User', by: (row) => row.name, cell: (row) => text(row.name) },
  { label: 'Mechanism', cell: (row) => row.credentials.map((credential) => `${credential.mechanism}, ${count(credential.iterations)} iterations`).join('; ') },
];

const QUOTAS = [
  { label: 'Applies to', cell: describeEntity },
  { label: 'Limits', cell: (row) => el('ul', { class: 'plain' }, Object.entries(row.limits).map(([name, value]) => el('li', null, limit(name, value)))) },
];

function limit(name, value) {
  const known = {
    producer_byte_rate: () => `writes ${size(value)} per second`,
    consumer_byte_rate: () => `reads ${size(value)} per second`,
    request_percentage: () => `${value} % of a thread's time`,
    controller_mutation_rate: () => `${value} partition mutations per second`,
    connection_creation_rate: () => `${value} new connections per second`,
  };
  return known[name]?.() ?? `${name} ${value}`;
}

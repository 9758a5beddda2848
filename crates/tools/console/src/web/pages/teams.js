// Roles and tenants.

import { el, text } from '/assets/dom.js';
import { count } from '/assets/format.js';
import { mark, table } from '/assets/parts.js';

export const teams = {
  title: () => 'Roles and tenants',
  api: () => '/teams',
  every: 30,
  /** @param {any} data @param {{ keep: object }} route */
  draw: (data, { keep }) => [
    el('p', null, 'You are ', el('strong', null, text(data.you.principal)), data.you.groups.length > 0 && [', in the groups ', text(data.you.groups.join(', '))], '.'),
    !data.is_complete && el('p', { class: 'quiet' }, 'Only your own roles and tenants are shown. The others need the Describe permission on the cluster.'),
    el('h2', null, 'Tenants'),
    table(keep, 'tenants', TENANTS, data.tenants, { search: (row) => `${row.name} ${row.prefix} ${row.owners}`, hint: 'Search tenants', none: 'There are no tenants.' }),
    data.tenants.some((row) => row.violations.length) && el('h2', null, 'Violations'),
    lines(data.tenants.flatMap((row) => row.violations)),
    el('h2', null, 'Roles'),
    table(keep, 'roles', ROLES, data.roles, { search: (row) => `${row.name} ${row.members}`, hint: 'Search roles and members', none: 'There are no roles.' }),
  ],
};

/** @param {string[]} items */
const lines = (items) => el('ul', { class: 'plain' }, items.map((item) => el('li', null, text(item))));

const TENANTS = [
  { label: 'Tenant', by: (row) => row.name, cell: (row) => text(row.name) },
  { label: 'Prefix', by: (row) => row.prefix, cell: (row) => (row.prefix ? text(row.prefix) : el('span', { class: 'quiet' }, 'none')) },
  { label: 'Owners', cell: (row) => lines(row.contact ? [...row.owners, row.contact] : row.owners) },
  { label: 'Rules', cell: (row) => lines(row.rules) },
  { label: 'Topics', number: true, by: (row) => row.topics, cell: (row) => count(row.topics) },
  { label: 'Partitions', number: true, by: (row) => row.partitions, cell: (row) => count(row.partitions) },
  { label: 'Violations', by: (row) => row.violation_count, cell: (row) => (row.violation_count ? mark('warning', count(row.violation_count)) : mark('good', 'none')) },
];

const ROLES = [
  { label: 'Role', by: (row) => row.name, cell: (row) => text(row.name) },
  { label: 'Members', cell: (row) => lines(row.members) },
];

// A topic's retention, for the header of its pages.

import { get } from '/assets/api.js';
import { address, el, link } from '/assets/dom.js';
import { duration, size } from '/assets/format.js';

/**
 * Returns a line that fills itself in. It stays empty for a user who may not read the topic's configuration.
 * @param {string} topic
 */
export function retentionLine(topic) {
  const line = el('p', { class: 'retention' });
  const path = address('topics', topic, 'configs');
  const show = (/** @type {{ configs: { name: string, value: string }[] }} */ { configs }) => {
    line.append(link(path, describe(new Map(configs.map((config) => [config.name, config.value])))));
  };
  get(path).then(show, () => {});
  return line;
}

/** @param {Map<string, string>} settings */
function describe(settings) {
  const policy = settings.get('cleanup.policy') ?? '';
  const ms = Number(settings.get('retention.ms'));
  const bytes = Number(settings.get('retention.bytes'));
  const limits = policy.includes('delete') ? [ms >= 0 && duration(ms), bytes >= 0 && `${size(bytes)} per partition`].filter(Boolean) : [];
  const retention = limits.length ? `Retention ${limits.join(' or ')}` : 'Retention unlimited';
  return policy.includes('compact') ? `${retention}, compacted` : retention;
}

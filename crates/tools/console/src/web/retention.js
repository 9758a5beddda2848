// A topic's retention, for the header of its pages.

import { get } from '/assets/api.js';
import { address, link } from '/assets/dom.js';
import { exactDuration, size } from '/assets/format.js';

/**
 * Shows a topic's current retention in `line`, which stays empty for a user who may not read its configuration.
 * @param {Element} line
 * @param {string} topic
 */
export function showRetention(line, topic) {
  const path = address('topics', topic, 'configs');
  const show = (/** @type {{ configs: { name: string, value: string }[] }} */ { configs }) => {
    const words = describe(new Map(configs.map((config) => [config.name, config.value])));
    if (words !== line.textContent) line.replaceChildren(link(path, words));
  };
  get(path).then(show, () => line.replaceChildren());
}

/** @param {Map<string, string>} settings */
function describe(settings) {
  const policy = settings.get('cleanup.policy') ?? '';
  const ms = Number(settings.get('retention.ms'));
  const bytes = Number(settings.get('retention.bytes'));
  const limits = policy.includes('delete') ? [ms >= 0 && exactDuration(ms), bytes >= 0 && `${size(bytes)} per partition`].filter(Boolean) : [];
  const retention = limits.length ? `Retention ${limits.join(' or ')}` : 'Retention unlimited';
  return policy.includes('compact') ? `${retention}, compacted` : retention;
}

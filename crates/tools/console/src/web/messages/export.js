// Exports the result of a search. The page collects the file, so that it can show progress and say whether the file is complete.

import { el } from '/assets/dom.js';
import { plural, size } from '/assets/format.js';
import { runSearch } from '/assets/messages/progress.js';
import { notice } from '/assets/parts.js';

/** Browsers limit the total size of blobs. */
const BYTES_MAX = 1e9;
const FORMATS = [['jsonl', 'Export JSON Lines'], ['csv', 'Export CSV']];

/**
 * Returns the export buttons, and the element in which an export reports.
 * @param {string} topic
 * @param {string} path The search's path, with parameters.
 * @param {AbortSignal} leaving
 */
export function exporter(topic, path, leaving) {
  const report = el('div', { class: 'export' });
  let url = '';
  leaving.addEventListener('abort', () => URL.revokeObjectURL(url));
  const saveLink = (/** @type {Blob[]} */ parts, /** @type {string} */ name) => {
    URL.revokeObjectURL(url);
    url = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
    return el('a', { href: url, download: name }, name);
  };
  const start = (/** @type {string} */ format) => {
    /** @type {Blob[]} */
    const parts = [];
    let bytes = 0;
    const finish = (/** @type {import('/assets/messages/progress.js').Update} */ update) => {
      if (update.state === 'finished' && update.missing.length === 0) {
        const file = saveLink(parts, `${topic}.${format}`);
        report.append(notice('good', 'The export is complete: ', file));
        file.click();
        return;
      }
      const reason = bytes > BYTES_MAX && `The browser can export ${size(BYTES_MAX)}; for more, use the terminal command with -o json. `;
      report.append(notice('bad', el('strong', null, 'The export is incomplete. '), reason,
        update.matched > 0 && ['You can save what it has: ', saveLink(parts, `${topic}-incomplete.${format}`)]));
    };
    const search = runSearch(topic, `${path}&format=${format}`, leaving, (update) => {
      if (update.data) {
        const part = new Blob([update.data]);
        parts.push(part);
        bytes += part.size;
      }
      if (update.state === 'running' && bytes > BYTES_MAX) search.stop();
      if (update.state !== 'running' && !leaving.aborted) finish(update);
      for (const button of buttons) button.disabled = update.state === 'running';
      return `Exported ${plural(update.matched, 'row')} (${size(bytes)}).`;
    });
    for (const button of buttons) button.disabled = true;
    report.replaceChildren(search.node);
  };
  const buttons = FORMATS.map(([format, label]) => el('button', { type: 'button', id: `export-${format}`, onclick: () => start(format) }, label));
  return { buttons, report };
}

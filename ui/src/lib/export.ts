// The log of adds as a file: asked for part by part, put together here, and saved.
import type { AddsQuery } from '../bindings/AddsQuery';
import type { ExportFormat } from '../bindings/ExportFormat';
import type { ExportChunk } from '../bindings/ExportChunk';
import { plural } from './format';
import { ask } from './live.svelte';
import { theHost } from '../platform';
import { toasts } from './toasts.svelte';

const MEDIA: Record<ExportFormat, string> = { ndjson: 'application/x-ndjson', csv: 'text/csv' };

/** Saves all adds that a filter and a chip let through. */
export async function exportAdds(
  query: Pick<AddsQuery, 'filter' | 'exactly' | 'chip'>,
  format: ExportFormat,
): Promise<void> {
  const parts: string[] = [];
  let rows = 0;
  let after: number | null = null;
  try {
    do {
      const whole = { ...query, after: null, limit: 0, since: null, grouped: false, within: null };
      const part: ExportChunk = await ask({ type: 'exportAdds', query: whole, format, after });
      parts.push(part.text);
      rows += part.rows;
      after = part.next;
    } while (after !== null);
  } catch (reason) {
    const text = reason instanceof Error ? reason.message : String(reason);
    toasts.error(`Export failed after ${plural(rows, 'add')}. ${text}`);
    return;
  }
  const name = `adds-${new Date().toISOString().slice(0, 19).replace(/[:T]/g, '-')}.${format}`;
  await saveFile(name, parts, MEDIA[format], `Exported ${plural(rows, 'add')} to`);
}

/** Gives the user a text as a file, and says where it is. */
export async function saveFile(name: string, parts: string[], media: string, did = 'Saved'): Promise<void> {
  try {
    const saved = await theHost().save(name, parts, media);
    if (saved !== null) toasts.done(`${did} ${saved}.`);
  } catch (reason) {
    toasts.error(reason instanceof Error ? reason.message : String(reason));
  }
}

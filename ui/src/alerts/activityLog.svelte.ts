// Loads the activity log page by page, and exports it.
import type { ActivityPage } from '../bindings/ActivityPage';
import type { ActivityRow } from '../bindings/ActivityRow';
import type { ExportChunk } from '../bindings/ExportChunk';
import type { ExportFormat } from '../bindings/ExportFormat';
import { saveFile } from '../lib/export';
import { isoLocal, plural } from '../lib/format';
import { ask } from '../lib/live.svelte';
import { toasts } from '../lib/toasts.svelte';

const PAGE_ROWS = 50;
const MEDIA_TYPES: Record<ExportFormat, string> = { ndjson: 'application/x-ndjson', csv: 'text/csv' };

const messageOf = (reason: unknown): string => (reason instanceof Error ? reason.message : String(reason));

/** Combines a reloaded first page with the older rows that were loaded before. Drops them if entries in between are missing. */
export function withFirstPage(loaded: ActivityPage | null, first: ActivityPage): ActivityPage {
  const overlap = loaded?.rows.findIndex((row) => row.id === first.rows.at(-1)?.id) ?? -1;
  if (!loaded || overlap < 0 || first.next === null) return first;
  return { ...first, rows: [...first.rows, ...loaded.rows.slice(overlap + 1)], next: loaded.next };
}

export class ActivityLog {
  /** All rows that are loaded, newest first. */
  page = $state.raw<ActivityPage | null>(null);
  error = $state<string | null>(null);
  private pending: Promise<void> = Promise.resolve();
  private refreshing = false;

  /** With `all`, the log covers every connection instead of the current one. */
  constructor(private readonly all: boolean) {}

  async refresh(): Promise<void> {
    if (this.refreshing) return;
    this.refreshing = true;
    await this.update(async () => withFirstPage(this.page, await this.fetch(undefined)));
    this.refreshing = false;
  }

  loadOlder(): Promise<void> {
    return this.update(async () => {
      if (!this.page?.next) return this.page;
      const older = await this.fetch(this.page.next);
      return { ...older, rows: [...this.page.rows, ...older.rows] };
    });
  }

  async export(format: ExportFormat): Promise<void> {
    const parts: string[] = [];
    let rows = 0;
    let after: number | undefined;
    try {
      do {
        const chunk: ExportChunk = await ask({ type: 'exportActivity', all: this.all, format, after });
        parts.push(chunk.text);
        rows += chunk.rows;
        after = chunk.next ?? undefined;
      } while (after !== undefined);
    } catch (reason) {
      return toasts.error(`Cannot export the activity log. ${messageOf(reason)}`);
    }
    const name = `activity-${isoLocal(Date.now()).slice(0, 19).replace(/[:T]/g, '-')}.${format}`;
    await saveFile(name, parts, MEDIA_TYPES[format], `Exported ${plural(rows, 'entry', 'entries')} to`);
  }

  private fetch(after: string | undefined): Promise<ActivityPage> {
    return ask({ type: 'activity', all: this.all, after, limit: PAGE_ROWS });
  }

  /** Runs loads one after another, because each builds on the rows of the previous one. */
  private update(load: () => Promise<ActivityPage | null>): Promise<void> {
    this.pending = this.pending.then(async () => {
      try {
        this.page = await load();
        this.error = null;
      } catch (reason) {
        this.error = messageOf(reason);
      }
    });
    return this.pending;
  }
}

/** Splits rows into runs that have the same day. */
export function groupByDay(rows: ActivityRow[], dayOf: (at: number) => string): { day: string; rows: ActivityRow[] }[] {
  const groups: { day: string; rows: ActivityRow[] }[] = [];
  for (const row of rows) {
    const [day, last] = [dayOf(row.at), groups.at(-1)];
    if (last?.day === day) last.rows.push(row);
    else groups.push({ day, rows: [row] });
  }
  return groups;
}

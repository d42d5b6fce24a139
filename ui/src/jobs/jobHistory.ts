// Lists the life of a job as the events of its drawer.
import type { JobDetail } from '../bindings/JobDetail';
import type { LifeSpan } from '../bindings/LifeSpan';
import { timeSince } from '../lib/clock.svelte';
import { count, plural, took, visible } from '../lib/format';
import { here } from '../lib/places.svelte';
import type { Row } from '../story/events';

const RUN_KINDS: Partial<Record<LifeSpan['state'], Row['kind']>> = {
  active: 'started',
  completed: 'completed',
  failed: 'failed',
};

const lengthOf = ({ from, to }: LifeSpan) =>
  to === null ? `${took(timeSince(from) - from)} so far` : took(Math.max(0, to - from));

export function historyOf({ life, row, addSeq }: JobDetail): { summary: string; rows: Row[] } {
  const isComplete = life.every((span) => span.state !== 'gone');
  const rows: Row[] =
    row.createdAt === null ? [] : [{ at: row.createdAt, kind: 'created', text: 'Added', seq: addSeq ?? undefined }];
  let runs = 0;
  for (const span of life) {
    const kind = RUN_KINDS[span.state];
    if (!kind) {
      rows.push({
        at: span.from,
        kind: span.state === 'gone' ? 'unknown' : 'other',
        text: `${span.text}, ${lengthOf(span)}`,
      });
      continue;
    }
    runs += 1;
    const worker = span.worker ? `, worker \`${visible(span.worker).replaceAll('`', "'")}\`` : '';
    rows.push({
      at: kind === 'started' ? span.from : (span.to ?? span.from),
      kind,
      text: span.text,
      detail: `${isComplete ? `Run ${runs}, ` : ''}${lengthOf(span)}${worker}`,
      stack: span.stack,
    });
  }
  if (row.removed) rows.push({ at: row.removed.at, kind: 'other', text: 'Removed' });
  const failed = life.filter((span) => span.state === 'failed').length;
  const counts = [plural(runs, isComplete ? 'run' : 'recorded run')];
  if (failed > 0) counts.push(`${count(failed)} unsuccessful`);
  if (row.key?.absorbed) counts.push(`${here() ? 'at least ' : ''}${plural(row.key.absorbed, 'duplicate')}`);
  return { summary: counts.join(', '), rows };
}

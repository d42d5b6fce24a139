// Opens the composer for a replay. A local bunqueue add becomes a draft. Any other replay is stored: the server keeps its name and
// options, including those that the form does not have, and only its payload can be edited.
import type { ActionStatus } from '../bindings/ActionStatus';
import type { AddRow } from '../bindings/AddRow';
import type { JobRow } from '../bindings/JobRow';
import type { JobsPreview } from '../bindings/JobsPreview';
import { said } from '../lib/actions';
import { composer, openComposer, openLogged, type Predicted, type StoredReplay } from '../lib/composer.svelte';
import { ask } from '../lib/live.svelte';
import { isBullMq } from '../lib/queueId';
import { currentTarget } from '../lib/route.svelte';

type Source = Omit<StoredReplay, 'preview'>;

const isStored = (queue: string): boolean => !!currentTarget() || isBullMq(queue);

function requireReplay(can: ActionStatus[]): void {
  const refusal = can.find(({ action }) => action === 'replay')?.reason;
  if (refusal) throw new Error(refusal);
}

export function previewReplay({ id, add }: Source, dataText?: string): Promise<JobsPreview> {
  return ask({ type: 'jobsPreview', action: 'replay', jobs: { by: 'ids', ids: [id] }, add: add?.seq, dataText });
}

export function predictionOf({ prediction }: JobsPreview): Predicted | null {
  if (!prediction) return null;
  const { chip, blockingKey } = prediction;
  return { ...prediction, chip: chip ?? 'created', uncertain: !chip, blockingKey: blockingKey ?? undefined };
}

/** Returns the payload to send, or undefined for the one that the server has. A duplicate's payload is not the one that its job has. */
export function editedPayload({ add, text, preview }: StoredReplay): string | undefined {
  const isOnServer = !add || add.decision === 'created' || !preview.sample[0];
  return isOnServer && composer.draft.dataText === text ? undefined : (composer.draft.dataText ?? '');
}

async function openStored(queue: string, load: () => Promise<Source>): Promise<void> {
  const target = currentTarget();
  const source = await load();
  const preview = await previewReplay(source);
  if (target !== currentTarget()) return;
  openComposer({ queue, dataText: source.text });
  composer.stored = { ...source, preview };
  composer.dry = predictionOf(preview);
  composer.ready = !!source.add && !preview.note;
}

export function replayAdd({ seq, queue }: Pick<AddRow, 'seq' | 'queue'>): void {
  const load = async (): Promise<Source> => {
    const { row, can, data } = await ask({ type: 'add', seq });
    requireReplay(can);
    if (!data?.complete && currentTarget()) throw new Error('The payload of this add is too large to load.');
    const { text } = data?.complete ? data : await ask({ type: 'addData', seq, plain: true });
    return { id: row.jobId ?? `${queue}/`, add: row, text };
  };
  void said(isStored(queue) ? openStored(queue, load) : openLogged(seq, { ready: true }));
}

export async function replayJob({ id, queue }: JobRow): Promise<void> {
  const { addSeq, can, data } = await ask({ type: 'job', id });
  requireReplay(can);
  if (addSeq !== null && !isStored(queue)) return openLogged(addSeq);
  return openStored(queue, async () => {
    const { text } = data.complete ? data : await ask({ type: 'jobData', id, part: 'data', plain: true });
    return { id, text };
  });
}

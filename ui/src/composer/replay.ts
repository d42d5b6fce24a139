// Opens the composer for a replay. A local bunqueue add becomes a draft. Any other replay is stored: the server keeps its options,
// including those that the form does not have, and applies the edits to them.
import type { ActionStatus } from '../bindings/ActionStatus';
import type { AddRow } from '../bindings/AddRow';
import type { ExactMatch } from '../bindings/ExactMatch';
import type { JobRow } from '../bindings/JobRow';
import type { JobsPreview } from '../bindings/JobsPreview';
import type { NewAdd } from '../bindings/NewAdd';
import type { Trial } from '../bindings/Trial';
import { said } from '../lib/actions';
import { supports } from '../lib/capabilities';
import {
  composer,
  openComposer,
  openLogged,
  withTrial,
  type Predicted,
  type StoredReplay,
} from '../lib/composer.svelte';
import { ask } from '../lib/live.svelte';
import { isBullMq } from '../lib/queueId';
import { currentTarget } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';

type Source = Omit<StoredReplay, 'preview'>;

/** What a stored replay can edit besides its payload. */
export const EDITABLE: (keyof NewAdd)[] = [
  'name',
  'jobId',
  'delayMs',
  'dedupId',
  'ttlMs',
  'extend',
  'replace',
  'keepLastIfActive',
  'reschedule',
];

const isStored = (queue: string): boolean => !!currentTarget() || isBullMq(queue);

function requireReplay(can: ActionStatus[]): void {
  const refusal = can.find(({ action }) => action === 'replay')?.reason;
  if (refusal) throw new Error(refusal);
}

export function previewReplay({ id, add }: Source, dataText?: string, edited?: NewAdd): Promise<JobsPreview> {
  return ask({
    type: 'jobsPreview',
    action: 'replay',
    jobs: { by: 'ids', ids: [id] },
    add: add?.seq,
    dataText,
    edited,
  });
}

export function predictionOf({ prediction }: JobsPreview): Predicted | null {
  if (!prediction) return null;
  const { chip, blockingKey } = prediction;
  return { ...prediction, chip: chip ?? 'created', uncertain: !chip, blockingKey: blockingKey ?? undefined };
}

/** Returns the draft's name and options, or undefined if they are the original ones. */
export function editedOptions({ preview }: StoredReplay): NewAdd | undefined {
  const original = preview.prediction?.original;
  if (!original || EDITABLE.every((option) => composer.draft[option] === original[option])) return undefined;
  return { ...original, ...Object.fromEntries(EDITABLE.map((option) => [option, composer.draft[option]])) };
}

/** Returns the payload to send, or undefined for the one that the server has. A duplicate's payload is not the one that its job has. */
export function editedPayload({ add, text, preview }: StoredReplay): string | undefined {
  const isOnServer = !add || add.decision === 'created' || !preview.sample[0];
  return isOnServer && composer.draft.dataText === text ? undefined : (composer.draft.dataText ?? '');
}

async function openStored(queue: string, load: () => Promise<Source>, trial?: Trial): Promise<void> {
  const target = currentTarget();
  const source = await load();
  const preview = await previewReplay(source);
  if (target !== currentTarget()) return;
  openComposer({
    ...(preview.prediction && withTrial(preview.prediction.original, trial)),
    queue,
    dataText: source.text,
  });
  composer.stored = { ...source, preview };
  composer.dry = trial ? null : predictionOf(preview);
  composer.ready = !!source.add && !preview.note && !trial;
}

export function replayAdd(add: Pick<AddRow, 'seq' | 'queue'>): void {
  tryOnAdd(add);
}

/** Opens the replay of an add, with the options that some advice proposes. */
export function tryOnAdd({ seq, queue }: Pick<AddRow, 'seq' | 'queue'>, trial?: Trial): void {
  const load = async (): Promise<Source> => {
    const { row, can, data } = await ask({ type: 'add', seq });
    requireReplay(can);
    if (!data?.complete && currentTarget()) throw new Error('The payload of this add is too large to load.');
    const { text } = data?.complete ? data : await ask({ type: 'addData', seq, plain: true });
    return { id: row.jobId ?? `${queue}/`, add: row, text };
  };
  void said(isStored(queue) ? openStored(queue, load, trial) : openLogged(seq, { ready: !trial, trial }));
}

export async function replayJob({ id, queue }: Pick<JobRow, 'id' | 'queue'>, trial?: Trial): Promise<void> {
  const { addSeq, can, data } = await ask({ type: 'job', id });
  requireReplay(can);
  if (addSeq !== null && !isStored(queue)) return openLogged(addSeq, { trial });
  return openStored(
    queue,
    async () => {
      const { text } = data.complete ? data : await ask({ type: 'jobData', id, part: 'data', plain: true });
      return { id, text };
    },
    trial,
  );
}

/** Offers to replay the newest add of a key or job, if that was discarded as a duplicate. Call this once the key or ID is free. */
export async function offerDiscarded(exactly: ExactMatch): Promise<void> {
  const target = currentTarget();
  const query = { filter: '', chip: 'all', after: null, limit: 1, since: null, grouped: false, within: null } as const;
  // The change has succeeded, so a failed read only loses the offer.
  const add = (await ask({ type: 'adds', ...query, exactly }).catch(() => null))?.rows[0];
  if (!add || !['returned', 'extended'].includes(add.chip) || target !== currentTarget()) return;
  if (!supports('duplicatePayloads') && !add.dataPreview) return;
  const run = () => target === currentTarget() && replayAdd(add);
  toasts.suggest(`Add #${add.seq} was the last to be discarded as a duplicate.`, { label: 'Replay…', run }, target);
}

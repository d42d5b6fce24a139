// Reconstructs the add of a BullMQ job as a program, from the job's stored name, options and payload.
import type { AddRow } from '../bindings/AddRow';
import type { JobRow } from '../bindings/JobRow';
import { refreshLibrary } from '../lib/libraries.svelte';
import { ask } from '../lib/live.svelte';
import { isBullMq, queueLabel } from '../lib/queueId';
import { connectionState, currentTarget } from '../lib/route.svelte';
import { codeTarget } from '../lib/system';
import { toasts } from '../lib/toasts.svelte';
import type { BullmqAdd } from './bullmq';
import type { Options } from './code';

/** Keeps the code generators out of the startup bundle. */
const generator = (): Promise<typeof import('./bullmq')> => import('./bullmq');

/** The program in the "Copy as code" dialog, or null while the dialog is closed. */
export const remoteCode = connectionState<{ text: string | null }>({ text: null });

export function showJobAsCode({ id, queue, removed }: JobRow): Promise<void> {
  return show(queue, () => (removed ? readLoggedAdd(removed.seq) : readJob(id)));
}

export function showAddAsCode(row: AddRow): Promise<void> {
  return show(row.queue, async () => {
    if (isBullMq(row.queue)) return readLoggedAdd(row.seq);
    if (row.jobId === null) throw new Error('Redis did not record the job of this add.');
    const add = await readJob(row.jobId);
    if (row.chip === 'created' || row.chip === 'replaced') return add;
    const { data } = await ask({ type: 'add', seq: row.seq });
    const borrowed = data?.complete ? 'options' : 'options and payload';
    return {
      ...add,
      name: row.name || add.name,
      dataText: data?.complete ? data.text : add.dataText,
      notes: [`BullMQ does not store duplicates. This program uses the ${borrowed} of the existing job.`, ...add.notes],
    };
  });
}

async function show(queue: string, read: () => Promise<BullmqAdd>): Promise<void> {
  const target = currentTarget();
  try {
    const [add, { bullmqProgram }] = await Promise.all([read(), generator(), refreshLibrary(queue)]);
    const { address = '', isBull = add.isBull } = codeTarget('bullmq', queue);
    const text = bullmqProgram(add, address, isBull);
    if (target === currentTarget()) remoteCode.text = text;
  } catch (reason) {
    toasts.error(`Cannot generate code. ${reason instanceof Error ? reason.message : String(reason)}`);
  }
}

async function readLoggedAdd(seq: number): Promise<BullmqAdd> {
  const [{ row, asked }, data] = await Promise.all([
    ask({ type: 'add', seq }),
    ask({ type: 'addData', seq, plain: true }),
  ]);
  const options = Object.fromEntries(asked.map(({ name, value }) => [name, JSON.parse(value) as Options[string]]));
  const { fromStoredOptions } = await generator();
  return { queue: queueLabel(row.queue), name: row.name, dataText: data.text, ...fromStoredOptions(options) };
}

async function readJob(id: string): Promise<BullmqAdd> {
  // The payload in the record has been parsed, which rounds large numbers, so it is read separately.
  const [record, data] = await Promise.all([
    ask({ type: 'jobData', id, part: 'record', plain: true }),
    ask({ type: 'jobData', id, part: 'data', plain: true }),
  ]);
  const { queue, name, options } = JSON.parse(record.text) as { queue: string; name: string; options: Options | null };
  if (!options) throw new Error('The job has no valid options.');
  // Bull stores these three defaults with every job. BullMQ stores only `attempts`.
  const isBull = ['attempts', 'delay', 'timestamp'].every((option) => option in options);
  const { fromStoredOptions } = await generator();
  return { queue, name, dataText: data.text, isBull, ...fromStoredOptions(options) };
}

// Writes an add as a program for Conveyor (github.com/eyolas/conveyor), following its guide and its `JobOptions` type.
import type { NewAdd } from '../bindings/NewAdd';
import { clientOptions, nameOf, remarks, type Options } from './code';
import { addArguments, pickOptions, plainPayload } from './plainCall';
import { jsonString } from './text';

const OPTIONS = ['jobId', 'deduplication', 'delay', 'attempts', 'lifo', 'timeout', 'removeOnComplete', 'removeOnFail'];

/** Returns the program, which uses the in-memory store. Throws a `SyntaxError` if the payload is not JSON. */
export function conveyorProgram(add: NewAdd): string {
  const { deduplication, ...rest } = clientOptions(add);
  const { id, ...others } = (deduplication ?? {}) as Options;
  const key = pickOptions('Conveyor', { key: id, ...others }, ['key', 'hash', 'ttl']);
  const all = { deduplication: deduplication && key.options, ...rest };
  const { options, notes } = pickOptions('Conveyor', all, OPTIONS);
  const payload = plainPayload(add.dataText);
  return `import { Queue } from '@conveyor/core';
import { MemoryStore } from '@conveyor/store-memory';

const store = new MemoryStore();
await store.connect();

const queue = new Queue(${jsonString(add.queue)}, { store });
${remarks('//', [], null, [...key.notes, ...notes, ...payload.notes])}const job = await queue.add(${addArguments(nameOf(add), payload.data, options)});
console.log(job.id);
await queue.close();
await store.disconnect();
`;
}

import { expect, it } from 'vitest';
import type { NewAdd } from '../bindings/NewAdd';
import { blankAdd } from '../lib/blankAdd';
import { jobText, parseJob } from './jobJson';

const draft: NewAdd = { ...blankAdd(), origin: 7, queue: 'mail@bullmq' };

it.each<Partial<NewAdd>>([
  {},
  { dataText: null },
  { dataText: 'null', backoff: { kind: null, delayMs: 1000 } },
  { name: 'data', dataText: '{\n  "data": 9007199254740993,\n  "text": "a, }"\n}' },
  { jobId: 'a', delayMs: 5, priority: 2, attempts: 3, backoff: { kind: 'fixed', delayMs: 9 } },
  { lifo: true, removeOnComplete: true, removeOnFail: true },
  { dedupId: 'k', ttlMs: 9, extend: true, replace: true, keepLastIfActive: true, reschedule: true },
])('reads back %j', (fields) => {
  const add = { ...draft, ...fields };
  expect(parseJob(jobText(add), add)).toEqual(add);
});

it('resets the options that were deleted', () => {
  expect(parseJob('{"opts":{"debounce":{"id":"k"}}}', { ...draft, priority: 2 })).toEqual({ ...draft, dedupId: 'k' });
});

it.each([
  ['[]', 'The job must be an object'],
  ['{"opts":{"prio":1}}', 'opts.prio cannot be set'],
  ['{"opts":{"delay":"5"}}', 'opts.delay must be an integer'],
  ['{"opts":{"deduplication":"k"}}', 'opts.deduplication must be an object'],
  ['{"opts":{"backoff":{"type":"fixed","delay":1,"jitter":1}}}', 'opts.backoff must be'],
])('rejects %s', (text, error) => expect(() => parseJob(text, draft)).toThrow(error));

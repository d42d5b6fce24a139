import { expect, test } from 'vitest';
import type { LifeSpan } from '../bindings/LifeSpan';
import { jobDetail, jobRow } from './fixtures';
import { historyOf } from '../jobs/jobHistory';
import { stateWord } from '../jobs/jobSummary';

const span = (
  from: number,
  to: number,
  state: LifeSpan['state'],
  text: string,
  worker: string | null = null,
): LifeSpan => ({ from, to, state, text, worker });

test('a history leaves out short waits and generated worker IDs', () => {
  const life = [
    span(0, 7, 'waiting', 'Waited for a worker'),
    span(7, 1_007, 'failed', 'Failed', 'worker-mail-1700000000000-k3j5h2l9, mailer.js #2'),
    span(1_007, 3_007, 'waiting', 'Waited for a worker'),
    span(3_007, 4_007, 'completed', 'Completed', 'mailer-1'),
  ];
  const { rows } = historyOf({ ...jobDetail(jobRow()), life });
  expect(rows.map(({ text }) => text)).toEqual(['Added', 'Failed', 'Waited for a worker, 2s', 'Completed']);
  expect(rows[1]?.detail).toBe('Run 1, 1s, worker `mailer.js #2`');
  expect(rows[3]?.detail).toContain('`mailer-1`');
});

test('a history has the errors of runs whose times are unknown', () => {
  const life = [span(0, 5_000, 'gone', 'Earlier'), span(5_000, 6_000, 'failed', 'Failed: `error 3`')];
  const errors = [3, 2, 1].map((attempt) => ({ attempt, at: null, message: `error ${attempt}`, stack: 'at run' }));
  const failures = historyOf({ ...jobDetail(jobRow()), life, errors }).rows.filter(({ kind }) => kind === 'failed');
  expect(failures.map(({ stack }) => stack)).toEqual(['error 1\nat run', 'error 2\nat run', 'error 3\nat run']);
});

test('an active job without a worker says so for every source', () => {
  const holder = { name: 'w', client: null, pid: null, goneSince: 1, leaseEndsAt: null, leaseMs: null, renewals: 0 };
  const facts = [
    { holder },
    { disconnectedAt: 1 },
    { isAbandoned: true },
    { holder: { ...holder, client: 'node #1' } },
  ];
  const words = facts.map((fact) => stateWord(jobRow({ state: 'active', ...fact })).text);
  expect(words).toEqual(['Worker disconnected', 'Worker disconnected', 'Worker lost', 'Active']);
});

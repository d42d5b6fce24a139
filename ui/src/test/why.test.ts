// The Keys screen explains what blocks an add, and offers the fixes.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, expect, it } from 'vitest';
import App from '../App.svelte';
import type { Why } from '../bindings/Why';
import { isJobIdRow, questionOf, rowId } from '../keys/why';
import { live } from '../lib/live.svelte';
import { FakeHost } from './fakeHost';
import { done, jobDetail, jobRow, jobsPreview, keyDetail, keyRow, keysPage } from './fixtures';
import { setupUser } from './user';

const row = keyRow({
  kind: 'jobId',
  key: 'order-42',
  ownerId: 'order-42',
  ownerState: 'waiting-children',
  stuck: true,
});
const why: Why = {
  prefix: null,
  queue: 'sync',
  key: 'order-42',
  blocked: true,
  stuck: true,
  certain: true,
  kind: 'job-id',
  owner: 'order-42',
  ownerState: 'waiting-children',
  ttlMs: null,
  title: 'Stuck behind another job',
  explanation: 'A child has failed permanently.',
  fixes: [
    {
      action: 'retry-child',
      queue: 'steps',
      job: '9',
      state: 'failed',
      effect: 'It runs again.',
      unblocks: false,
      safe: true,
      command: null,
    },
  ],
  prevention: [{ text: 'Set this option.', code: 'failParentOnFailure: true' }],
  also: null,
  recentAdds: null,
  recentAddsNote: null,
};

afterEach(cleanup);

it('answers only for a row that the list does not show', async () => {
  location.hash = '#/keys?q=order-42';
  new FakeHost({
    keys: () => keysPage([row]),
    why: () => ({ answers: [why, { ...why, queue: 'other', title: 'In another queue' }], note: null }),
  });
  render(App);
  await screen.findByTestId('keys.row');
  expect((await screen.findByTestId('keys.why')).textContent).toContain('In another queue');
});

it('leads from a search to the cause, and applies a fix only after its preview', async () => {
  location.hash = '#/keys?q=order-42';
  const host = new FakeHost({
    keys: () => keysPage([]),
    why: () => ({ answers: [why], note: null }),
    key: () => keyDetail(row, { diagnosis: why }),
    job: () => jobDetail(jobRow({ id: '9', state: 'failed' })),
    jobsPreview: () => jobsPreview([jobRow({ id: '9', state: 'failed' })]),
    retryJob: () => done('Job `9` is waiting again.'),
  });
  const user = setupUser();
  render(App);
  await waitFor(() => expect(live.canAct).toBe(true));
  expect((await screen.findByTestId('keys.why')).textContent).toContain(why.explanation);
  await user.click(screen.getByTestId('keys.why.open'));
  expect((await screen.findByTestId('keys.prevention')).textContent).toContain('failParentOnFailure: true');
  expect(host.sent('key')[0]).toEqual({ type: 'key', queue: 'sync', key: 'order-42', jobId: true });
  await user.click(screen.getByTestId('keys.retryChild'));
  const confirm = await screen.findByTestId('jobs.retryChild.confirm');
  expect(host.sent('retryJob')).toEqual([]);
  await user.click(confirm);
  await waitFor(() => expect(host.sent('retryJob')).toEqual([{ type: 'retryJob', id: '9', plan: 'p1' }]));
});

const FIELDS = ['queue', 'key', 'state'];

it('a filter for one text asks what an add with it would do', () => {
  expect(questionOf('order:42', FIELDS)).toEqual({ key: 'order:42', queue: null });
  expect(questionOf('queue:=mail key:"a \\"b\\""', FIELDS)).toEqual({ key: 'a "b"', queue: 'mail' });
  expect(questionOf('"C:\\temp\\\\"', FIELDS)).toEqual({ key: 'C:\\temp\\', queue: null });
});

it('text with filter syntax may be one key', () => {
  for (const key of ['order 42', 'say "hi"', '{"a":1,"b":2}', '-a', 'a*']) {
    expect(questionOf(` ${key} `, FIELDS)).toEqual({ key, queue: null, isAmbiguous: true });
  }
});

it('other filters ask nothing', () => {
  const withFields = ['key:a b', 'key:user-*', 'state:failed', '-state:failed', 'queue:mail', 'queue:a,b k', 'key:'];
  for (const filter of ['', ...withFields]) expect(questionOf(filter, FIELDS), filter).toBeNull();
});

it('a key and a job ID with the same text are different rows', () => {
  expect([false, true].map((isJobId) => isJobIdRow(rowId('a/id', 'b/id', isJobId)))).toEqual([false, true]);
});

// The dialog for a queue's stall and dead letter settings.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, expect, it } from 'vitest';
import { live } from '../lib/live.svelte';
import QueueSettings from '../queues/QueueSettings.svelte';
import { FakeHost } from './fakeHost';
import { overview, queueRow } from './fixtures';
import { setupUser } from './user';

afterEach(cleanup);

it('previews the deleted dead letters only while the limit is lower', async () => {
  const text = '2 dead letters above the new limit will be deleted.';
  const host = new FakeHost({
    deadLetterLimitPreview: () => ({ text, deleted: [], deletedTotal: 0, warning: null, plan: null }),
  });
  live.overview = overview();
  render(QueueSettings, { name: 'mail', config: { ...queueRow().config!, deadMax: 10 }, close: () => undefined });
  const user = setupUser();
  const limit = await screen.findByTestId('queues.settings.deadMax');
  await user.type(limit, '{Backspace}');
  await screen.findByText(text);
  await user.keyboard('0');
  await waitFor(() => expect(screen.queryByText(text)).toBeNull());
  expect(host.sent('deadLetterLimitPreview')).toEqual([{ type: 'deadLetterLimitPreview', queue: 'mail', limit: 1 }]);
});

import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, expect, it } from 'vitest';
import ActivityList from '../alerts/ActivityList.svelte';
import { ActivityLog } from '../alerts/activityLog.svelte';
import type { ActivityRow } from '../bindings/ActivityRow';
import { HostError } from '../platform';
import { FakeHost } from './fakeHost';
import { setupUser } from './user';

afterEach(cleanup);

function entry(id: number, fields: Partial<ActivityRow> = {}): ActivityRow {
  const where = { source: 'cli', server: 'local:db', isLocal: true, queue: 'q', target: null } as const;
  return {
    id: `${id}`,
    at: Date.now(),
    action: 'pause',
    summary: `Entry ${id}`,
    outcome: 'done',
    detail: null,
    ...where,
    ...fields,
  };
}

/** Serves the entries `log.newest` down to 1, two per page. */
function serve(log: { newest: number }): FakeHost {
  return new FakeHost({
    activity: ({ after }) => {
      const first = after ? Number(after) - 1 : log.newest;
      const rows = [first, first - 1].filter((id) => id > 0).map((id) => entry(id));
      return { rows, next: first > 2 ? `${first - 1}` : null, canListAll: true, notice: null };
    },
  });
}

it('keeps older pages when entries arrive, and never hides a gap between pages', async () => {
  const stored = { newest: 5 };
  serve(stored);
  const log = new ActivityLog(false);
  const ids = () => log.page?.rows.map((row) => row.id).join(' ');
  await Promise.all([log.refresh(), log.loadOlder()]);
  stored.newest = 6;
  await log.refresh();
  expect(ids()).toBe('6 5 4 3 2');
  await log.loadOlder();
  expect([ids(), log.page?.next]).toEqual(['6 5 4 3 2 1', null]);
  stored.newest = 20;
  await log.refresh();
  expect([ids(), log.page?.next]).toEqual(['20 19', '19']);
});

it('shows the source and outcome of each entry, and exports every chunk of the chosen scope', async () => {
  const failed = entry(2, {
    isLocal: false,
    server: 'redis://db:6379',
    source: 'mcp',
    outcome: 'failed',
    detail: 'Timeout.',
  });
  const host = new FakeHost({
    activity: ({ all }) => ({
      rows: all ? [failed, entry(1)] : [entry(1)],
      next: null,
      canListAll: true,
      notice: null,
    }),
    exportActivity: ({ all, after }) => ({ text: `${all} ${after}\n`, rows: 1, next: after ? null : 7 }),
  });
  const user = setupUser();
  render(ActivityList);
  expect((await screen.findByTestId('activity.row')).textContent).toMatch(/Entry 1.*Local broker.*Command line/s);
  await user.click(screen.getByTestId('activity.scope.all'));
  await screen.findByText('Entry 2');
  expect(screen.getAllByTestId('activity.row')[0]!.textContent).toMatch(/Failed\..*Timeout\..*MCP/s);
  await user.click(screen.getByTestId('activity.export'));
  await user.click(await screen.findByTestId('activity.export.csv'));
  await waitFor(() => expect(host.saved.map((file) => file.text)).toEqual(['true undefined\ntrue 7\n']));
});

it('does not show a log that cannot be read as empty', async () => {
  new FakeHost({
    activity: () => {
      throw new HostError('internal', 'The file is locked.');
    },
  });
  render(ActivityList);
  expect((await screen.findByTestId('activity.error')).textContent).toContain('The file is locked.');
  expect(screen.queryByTestId('activity.empty')).toBeNull();
});

// Settings in the desktop app, whose file dialogs a browser test cannot show.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { SettingsView } from '../bindings/SettingsView';
import { live } from '../lib/live.svelte';
import { toasts } from '../lib/toasts.svelte';
import type { Shell } from '../platform';
import Settings from '../screens/Settings.svelte';
import { FakeHost } from './fakeHost';
import { done, NOW, overview } from './fixtures';
import { setupUser } from './user';

const VIEW: SettingsView = {
  ...{ revision: 1, now: NOW, host: '127.0.0.1', port: 6789, loopback: true, tls: false },
  ...{ authTokenCount: 0, authTokens: [], data: 'file', dataFile: '/data/onceover.db', dataBytes: 4096 },
  ...{ dedupWindow: 'ttl', dedupWindowNext: 'ttl', readOnly: false, readOnlyLocked: false },
  ...{ httpUrl: null, dataId: 'd1', pageLink: null, kept: true, pinned: ['port', 'authTokens'] },
};

let host: FakeHost;
let dialogs: Parameters<Shell['ask']>[0][];
let choose: () => Promise<string | null>;

beforeEach(() => {
  dialogs = [];
  host = new FakeHost({ settings: () => VIEW, changeSetting: () => done('Done.') });
  const shell: Shell = {
    async ask(request) {
      dialogs.push(request);
      return { canKeep: false, log: [], path: await choose() };
    },
    onClosing: () => () => undefined,
  };
  Object.assign(host, { shell });
  live.overview = overview();
  render(Settings);
});
afterEach(cleanup);

const changes = () => host.sent('changeSetting').map(({ change }) => change);
const click = async (testid: string) => setupUser().click(await screen.findByTestId(testid));

it('backs up to the file chosen in the Save dialog, and not after Cancel', async () => {
  choose = () => Promise.resolve(null);
  await click('settings.backUp');
  expect(dialogs).toMatchObject([{ type: 'chooseSavePath', start: '/data/' }]);
  expect(changes()).toEqual([]);
  choose = () => Promise.resolve('/backups/a.db');
  await click('settings.backUp');
  await screen.findByTestId('settings.backup.done');
  expect(changes()).toEqual([{ setting: 'backUp', path: '/backups/a.db' }]);
});

it.each(['restore', 'import'])('asks before it runs %s with the file chosen in the Open dialog', async (setting) => {
  choose = () => Promise.resolve('/backups/a.db');
  await click(`settings.${setting}`);
  await screen.findByTestId(`settings.${setting}.dialog`);
  expect(dialogs).toMatchObject([{ type: 'chooseFile' }]);
  expect(changes()).toEqual([]);
  await click(`settings.${setting}.dialog.confirm`);
  await waitFor(() => expect(changes()).toEqual([{ setting, path: '/backups/a.db', dataId: 'd1' }]));
});

it('offers a path field if the file dialog fails', async () => {
  choose = () => Promise.reject(new Error('No file dialog is available.'));
  await click('settings.backUp');
  const field = await screen.findByTestId<HTMLInputElement>('settings.backUp.path');
  expect(field.value).toMatch(/^\/data\/onceover-[\d-]+\.db$/);
  expect((await screen.findByTestId('settings.backUp.dialog.error')).textContent).toContain(
    'No file dialog is available.',
  );
});

it.each([
  [['address.open', 'address.dialog.confirm'], 'address.dialog.error'],
  [['restore', 'restore.dialog.confirm'], 'restore.dialog.error'],
  [['backUp'], 'backup.done'],
  [['tokens.open', 'token.generate', 'token.add'], 'tokens.error'],
  [['export', 'move', 'move.look'], 'move.preview'],
])('shows an invalid request where it was made: %s', async (buttons, report) => {
  choose = () => Promise.resolve('/backups/a.db');
  host.handlers.changeSetting = () => {
    throw new Error('path: is invalid');
  };
  for (const button of buttons) await click(`settings.${button}`);
  expect((await screen.findByTestId(`settings.${report}`)).textContent).toContain('path: is invalid');
  expect(toasts.list).toEqual([]);
});

it('names the settings that flags override', async () => {
  const note = await screen.findByTestId('settings.kept');
  expect(note.textContent).toContain('override these settings at startup: port, tokens.');
});

import { afterEach, expect, it } from 'vitest';
import { overview } from './fixtures';
import { live } from '../lib/live.svelte';
import { route } from '../lib/route.svelte';
import { availableShortcuts } from '../lib/shortcutList';

const actions = () => availableShortcuts().flatMap(({ shortcuts }) => shortcuts.map(([, action]) => action));
const CHANGES = ['Replay', 'Release', 'Set or extend the TTL', 'Edit payload'];

afterEach(() => delete route.place.at);

it('lists changes only where they are possible', () => {
  live.overview = overview();
  expect(actions()).toEqual(expect.arrayContaining([...CHANGES, 'Rules']));
  live.overview = overview({ readOnly: true });
  expect(actions().filter((action) => CHANGES.includes(action))).toEqual([]);
});

it('leaves out the screens and actions that a remote connection lacks', () => {
  route.place.at = 'redis://localhost:6379';
  live.overview = null;
  expect(actions().filter((action) => [...CHANGES, 'Rules'].includes(action))).toEqual([]);
  expect(actions()).toContain('Keys');
});

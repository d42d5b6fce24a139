// Scenarios that are kept across restarts.
import { expect, it } from 'vitest';
import { toasts } from '../lib/toasts.svelte';
import { StoredScenarios } from '../playground/storedScenarios.svelte';
import { playScenario } from './playground';

it('warns about a scenario that is too large to keep, and keeps the others', () => {
  const stored = new StoredScenarios('large');
  stored.set(playScenario());
  stored.set(playScenario({ id: 'large', text: ['x'.repeat(100_000)] }));
  expect(stored.list).toHaveLength(2);
  expect(toasts.list[0]?.text).toContain('no room');
  expect(new StoredScenarios('large').list).toEqual([playScenario()]);
});

it.each(['{', '7', '[null]', '[{}]'])('ignores the damaged list %s', (text) => {
  localStorage.setItem('damaged', text);
  expect(new StoredScenarios('damaged').list).toEqual([]);
});

// An ephemeral broker: its label, Skip ahead, and times that follow its clock.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it } from 'vitest';
import App from '../App.svelte';
import Moment from '../components/Moment.svelte';
import { forgetClock, learnClock } from '../lib/clock.svelte';
import { FakeHost } from './fakeHost';
import { done, keysPage, NOW, overview } from './fixtures';
import { setupUser } from './user';

const HOUR = 3_600_000;

beforeEach(() => {
  localStorage.clear();
  location.hash = '#/keys';
});
afterEach(cleanup);

it('skips ahead by a typed duration and shows the offset', async () => {
  let clockOffsetMs = 0;
  new FakeHost({
    keys: () => keysPage([]),
    overview: () => overview({ dataFile: null, clockOffsetMs }),
    skipAhead: ({ ms }) => {
      clockOffsetMs += ms;
      return done('Skipped ahead.');
    },
  });
  render(App);
  const user = setupUser();
  await user.click(await screen.findByTestId('header.skip'));
  const field = await screen.findByTestId('header.skip.duration');
  await waitFor(() => expect(document.activeElement).toBe(field));
  await user.keyboard('2x');
  expect(screen.getByTestId('header.skip.error').textContent).toContain('a duration such as');
  await user.keyboard('{Backspace}h{Enter}');
  await waitFor(() => expect(screen.getByTestId('header.temporary').textContent).toMatch(/2h.* ahead/));
  expect(clockOffsetMs).toBe(2 * HOUR);
});

it('updates times as soon as the clock jumps, in both directions', async () => {
  forgetClock();
  learnClock(NOW);
  const { container } = render(Moment, { at: NOW - 2.5 * HOUR });
  expect(container.textContent).toMatch(/^2h/);
  for (const [offset, text] of [
    [5 * HOUR, /^7h/],
    [0, /^2h/],
  ] as const) {
    learnClock(NOW + offset);
    await waitFor(() => expect(container.textContent).toMatch(text));
  }
});

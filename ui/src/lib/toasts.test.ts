import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DialogMessages, SUCCESS_MS, toasts, UNDO_MS } from './toasts.svelte';

beforeEach(() => vi.useFakeTimers());
afterEach(() => {
  for (const toast of [...toasts.list]) toasts.close(toast.id);
  // The timer stops once the list is empty, so that the next test starts its own.
  vi.advanceTimersByTime(UNDO_MS);
  vi.useRealTimers();
});

it('successes fade, errors stay, equal ones merge', () => {
  toasts.done('Saved.');
  toasts.done('Saved.');
  toasts.error('Refused.');
  expect(toasts.list.map((t) => [t.text, t.count])).toEqual([
    ['Saved.', 2],
    ['Refused.', 1],
  ]);
  vi.advanceTimersByTime(SUCCESS_MS + 500);
  expect(toasts.list.map((t) => t.text)).toEqual(['Refused.']);
});

it('equal results of different removals each keep their offer', () => {
  for (const change of ['c1', 'c2']) toasts.suggest('Removed 1 job.', { label: 'Bring back…', run: vi.fn(), change });
  expect(toasts.list.map((t) => t.offer?.change)).toEqual(['c1', 'c2']);
});

it('an undo is offered for ten seconds, longer while the pointer is on it', () => {
  const undo = vi.fn();
  toasts.undoable('Released.', undo);
  toasts.held = toasts.list[0]!.id;
  vi.advanceTimersByTime(UNDO_MS * 2);
  expect(toasts.list).toHaveLength(1);
  toasts.held = null;
  vi.advanceTimersByTime(UNDO_MS - 500);
  expect(toasts.undoLast()).toBe(true);
  expect(undo).toHaveBeenCalledOnce();
  expect(toasts.undoLast()).toBe(false);
});

it('a toast that was under the pointer when a dialog opened still fades', () => {
  toasts.done('Saved.');
  toasts.held = toasts.list[0]!.id;
  const dialog = new DialogMessages();
  toasts.attach(dialog);
  toasts.detach(dialog);
  vi.advanceTimersByTime(SUCCESS_MS + 500);
  expect(toasts.list).toEqual([]);
});

it('three at most, the newest', () => {
  ['a', 'b', 'c', 'd'].forEach((text) => toasts.error(text));
  expect(toasts.list.map((t) => t.text)).toEqual(['b', 'c', 'd']);
});

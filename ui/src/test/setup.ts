// What jsdom lacks. Layout is 0 by 0 there, which the components take for "not measured yet".
import { configure } from '@testing-library/svelte';
import { afterEach, beforeEach, vi, type MockInstance } from 'vitest';

// Longer than anything takes on a slow and busy machine: only what hangs reaches it.
configure({ asyncUtilTimeout: 60_000 });

class NoResizeObserver implements ResizeObserver {
  observe(): void {}
  unobserve(): void {}
  disconnect(): void {}
}

vi.stubGlobal('ResizeObserver', NoResizeObserver);
vi.stubGlobal('matchMedia', (media: string) => ({
  matches: false,
  media,
  addEventListener: () => undefined,
  removeEventListener: () => undefined,
}));
// jsdom runs all frames from one timer, and never runs another frame if a test clears or fakes that timer.
vi.stubGlobal('requestAnimationFrame', (draw: FrameRequestCallback) => setTimeout(() => draw(performance.now()), 16));
vi.stubGlobal('cancelAnimationFrame', (frame: number) => clearTimeout(frame));
Element.prototype.scrollTo ??= () => undefined;
Element.prototype.scrollIntoView ??= () => undefined;
Element.prototype.getAnimations ??= () => [];
Range.prototype.getClientRects ??= () => document.body.getClientRects();

// Test files share one document.
localStorage.clear();
sessionStorage.clear();
history.replaceState(null, '', '/');
document.body.replaceChildren();
document.body.removeAttribute('style');

/** Gives a store the values of a new instance. Svelte compiles `$state` fields to accessors on the prototype. */
function reset(store: object): void {
  const initial = Reflect.construct(store.constructor, []) as object;
  const accessors = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(store)));
  for (const name of [...Object.keys(store), ...accessors.filter(([, { set }]) => set).map(([name]) => name)]) {
    const value: unknown = Reflect.get(initial, name);
    if (typeof value !== 'function') Reflect.set(store, name, value);
  }
}

let timeouts: MockInstance<typeof setTimeout>;

beforeEach(async () => {
  (await import('../lib/settings.svelte')).settings.opensAlerts = false;
  timeouts = vi.spyOn(globalThis, 'setTimeout');
});

// The tests of one file share the app's stores and timers. This hook runs after the file's own hooks have unmounted the app.
afterEach(async () => {
  vi.useRealTimers();
  for (const result of timeouts.mock.results) if (result.type === 'return') clearTimeout(result.value);
  const { live } = await import('../lib/live.svelte');
  const { composer } = await import('../lib/composer.svelte');
  const { places } = await import('../lib/places.svelte');
  const { LOCAL, redirect, route } = await import('../lib/route.svelte');
  const { toasts } = await import('../lib/toasts.svelte');
  for (const toast of [...toasts.list]) toasts.close(toast.id);
  // Switching connections closes every dialog that belongs to one.
  ['redis://other', LOCAL].forEach((at) => redirect({ ...route.place, at }));
  [live, composer].forEach(reset);
  Object.assign(places, { saved: [], allowed: false, loaded: false });
  history.replaceState(null, '', '/');
  document.body.removeAttribute('style');
});

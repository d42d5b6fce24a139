// What jsdom lacks. Layout is 0 by 0 there, which the components take for "not measured yet".
import { configure } from '@testing-library/svelte';
import { vi } from 'vitest';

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

// Test files share a process. This gives each file new instances of the app's modules, and the real globals and timers.
import { afterAll, vi } from 'vitest';

afterAll(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.resetModules();
});

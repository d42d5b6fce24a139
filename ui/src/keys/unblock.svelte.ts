// The open confirmation for a replay that has to get past a held key.
import type { ReleasePreview } from '../bindings/ReleasePreview';
import type { Perform } from '../lib/actions';
import { connectionState } from '../lib/route.svelte';

/** Sends the replay. `replaces` is the ID of the only job that it may delete. */
export type Replay = (send: Perform, replaces?: string) => Promise<void>;

export const unblocking = connectionState<{
  what: 'release' | 'replace' | null;
  release: ReleasePreview | null;
  /** The ID of the job to be replaced. */
  job: string;
  replay: Replay;
}>({ what: null, release: null, job: '', replay: async () => {} });

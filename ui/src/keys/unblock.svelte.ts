// The open confirmation for a replay that has to get past a held key.
import type { ReleasePreview } from '../bindings/ReleasePreview';
import type { Perform } from '../lib/actions';
import { connectionState } from '../lib/route.svelte';

export type Replay = (send: Perform) => Promise<void>;

export const unblocking = connectionState<{
  what: 'release' | 'replace' | null;
  release: ReleasePreview | null;
  /** The ID of the job to be replaced. */
  job: string;
  replay: Replay;
}>({ what: null, release: null, job: '', replay: async () => {} });

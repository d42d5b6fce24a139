// The changes whose confirmation shows a preview that the server has written.
import type { ChangePreview } from '../bindings/ChangePreview';
import type { ActionRequest } from '../platform';
import { connectionState } from './route.svelte';

export interface PlannedChange {
  title: string;
  verb: string;
  danger: boolean;
  /** Whether only this computer is changed, so that a connection can stay read-only. */
  isLocal?: boolean;
  /** Whether the preview can take many seconds. */
  canBeSlow?: boolean;
  testid: string;
  /** Returns the preview, and the request that confirms it. */
  load: () => Promise<[ChangePreview, ActionRequest]>;
}

export const plannedChange = connectionState<{ pending: PlannedChange | null }>({ pending: null });

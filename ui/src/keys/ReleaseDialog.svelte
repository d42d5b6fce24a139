<!-- @component Previews and confirms the release of one key. The request names the owner and generation that the user saw, so
  nothing is released if the key has changed since. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { ReleasePreview } from '../bindings/ReleasePreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Ident from '../components/Ident.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { offerBlocked } from '../adds/recovery.svelte';
  import type { Perform } from '../lib/actions';
  import { middle, visible } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, followPulse } from '../lib/live.svelte';
  import { STATES } from '../lib/words';
  import { HostError } from '../platform';
  import type { Replay } from './unblock.svelte';

  interface Props {
    open: boolean;
    /** The preview that came with the key. */
    preview: ReleasePreview;
    /** Whether the owner's worker has disconnected, so that the job can also return to waiting. */
    canReturn?: boolean;
    /** Runs once the key has been released. */
    replay?: Replay;
    onclose: () => void;
  }
  let { open, preview, canReturn, replay, onclose }: Props = $props();

  /** The preview that the user is asked to confirm. */
  let seen = $state.raw<ReleasePreview | null>(null);
  /** The latest preview, which can name another owner. */
  let current = $state.raw<ReleasePreview | null>(null);
  let refusal = $state<string | null>(null);
  let gone = $state(false);
  let alsoReturn = $state(false);

  const isSameOwner = (a: ReleasePreview, b: ReleasePreview) =>
    a.generation === b.generation && a.ownerId === b.ownerId;
  const changed = $derived(refusal !== null || (seen !== null && current !== null && !isSameOwner(seen, current)));
  const off = $derived.by(() => {
    if (gone) return 'This key is no longer held, so there is nothing to release.';
    if (changed) return refusal ?? 'This key changed after you opened this dialog.';
    const { allowed, reason } = preview.allowed && current ? current : preview;
    return allowed ? null : (reason ?? 'This action is not available right now.');
  });

  // A prop can be invalidated without changing, which must not reset what the user saw.
  const isOpen = $derived(open);
  $effect(() => {
    if (!isOpen) return;
    untrack(() => {
      seen = current = preview;
      refusal = null;
      gone = alsoReturn = false;
      void renew();
    });
  });
  followPulse(500, () => void (open && renew()));

  async function renew(): Promise<void> {
    try {
      current = await ask({ type: 'releasePreview', queue: preview.queue, key: preview.key });
      gone = false;
      // The server needs the first TTL to recognize a new key whose removed owner had the same ID.
      if (seen && isSameOwner(seen, current)) {
        seen = { ...current, seenTtl: seen.seenTtl ?? current.seenTtl, wasSaving: seen.wasSaving || current.wasSaving };
      }
    } catch (reason) {
      // Any other error says nothing about the key. A release still checks its owner and generation.
      if (reason instanceof HostError && reason.code === 'notFound') gone = true;
    }
  }

  function review(event: MouseEvent): void {
    // The button is about to be removed.
    (event.currentTarget as HTMLElement).closest<HTMLElement>('[role="dialog"]')?.focus();
    seen = current;
    refusal = null;
  }

  async function release(send: Perform): Promise<void> {
    if (!seen) return;
    const { queue, key, ownerId, generation, ownerState, seenTtl, wasSaving } = seen;
    const result = await send(
      { type: 'releaseKey', queue, key, ownerId, generation, ownerState, seenTtl, wasSaving },
      !!replay || 'changed',
    );
    if (result?.ok && alsoReturn) await send({ type: 'returnJob', id: ownerId });
    if (result?.ok) await replay?.(send);
    else if (result && (replay || result.code === 'changed')) {
      refusal = result.message;
      return renew();
    }
    if (result?.ok) close();
    if (result?.ok && !replay) void offerBlocked({ keys: [[queue, key]] });
  }

  const close = () => open && onclose();
</script>

<ConfirmDialog
  bind:open={() => open, (next) => !next && close()}
  title="Release key {middle(visible(preview.key), 34)}?"
  verb="Release key{replay ? ' and replay' : ''}"
  testid="keys.release"
  boxTestid="keys.release.dialog"
  ready={!preview.risky}
  closesItself
  {off}
  run={release}
>
  <div class="vstack">
    {#if changed && !gone}
      <p class="warn" role="alert" data-testid="keys.release.changed"><Sentence text={off ?? ''} /></p>
      {#if current && seen && !isSameOwner(seen, current)}
        <p>
          The owner is now <Ident text={current.ownerId} id max={20} /> ({STATES[current.ownerState].text}). Nothing was
          released.
        </p>
      {/if}
      <p>
        <button class="btn" type="button" data-testid="keys.release.again" onclick={review}>Refresh preview</button>
      </p>
    {:else if off}
      <p role="status">{off}</p>
    {:else if seen}
      <p class="effect" data-testid="keys.release.preview"><Sentence text={seen.text} /></p>
      {#if canReturn}
        <label class="pair">
          <input type="checkbox" data-testid="keys.release.return" bind:checked={alsoReturn} />
          Also move the job back to waiting
        </label>
      {/if}
      <p>
        The key belongs to queue <code>{queueText(preview.queue)}</code>.
        {seen.undoable && !replay ? 'You can undo the release within 10 seconds.' : 'The key cannot be restored.'}
      </p>
    {/if}
  </div>
</ConfirmDialog>

<style>
  .effect {
    color: var(--text);
  }
</style>

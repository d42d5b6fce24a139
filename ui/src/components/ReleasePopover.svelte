<!-- @component Releasing one key. What it shows is a preview by the broker, renewed while open; what it sends is the owner and
  generation the user saw. When the key changes meanwhile nothing is released, and the popover says so. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { KeyRow } from '../bindings/KeyRow';
  import type { ReleasePreview } from '../bindings/ReleasePreview';
  import { runConfirmed, type Perform } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { isLookingOnly } from '../lib/places.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import { STATES } from '../lib/words';
  import { HostError } from '../platform';
  import AllowNote from './AllowNote.svelte';
  import Ident from './Ident.svelte';
  import Moment from './Moment.svelte';
  import OnTarget from './OnTarget.svelte';
  import PopoverFrame from './PopoverFrame.svelte';
  import Sentence from './Sentence.svelte';
  import WordMark from './WordMark.svelte';

  interface Props {
    row: KeyRow;
    /** The preview that came with the key. */
    preview: ReleasePreview;
    /** Whether the owner's worker has left, so that the job can go back to waiting as well. */
    canReturn?: boolean;
    open?: boolean;
  }
  let { row, preview, canReturn = false, open = $bindable(false) }: Props = $props();

  /** Fixed for the life of the component, which ends when the UI switches to another connection. */
  const target = currentTarget();
  let cancel = $state<HTMLElement>();
  let confirm = $state<HTMLElement>();
  let busy = $state(false);
  /** What the user agreed to look at. */
  let seen = $state.raw<ReleasePreview | null>(null);
  /** What is true now. */
  let current = $state.raw<ReleasePreview | null>(null);
  /** Why the release did not happen. */
  let refusal = $state.raw<string | null>(null);
  let gone = $state(false);
  let alsoReturn = $state(false);

  const changed = $derived(
    seen !== null && current !== null && (seen.generation !== current.generation || seen.ownerId !== current.ownerId),
  );
  const allowed = $derived(live.canAct && preview.allowed);

  $effect(() => {
    if (!open) return;
    untrack(() => {
      seen = preview;
      current = preview;
      refusal = null;
      gone = false;
      alsoReturn = false;
      void renew();
    });
  });

  followPulse(500, () => {
    if (open) void renew();
  });

  async function renew() {
    try {
      const fresh = await ask({ type: 'releasePreview', queue: row.queue, key: row.key });
      current = fresh;
      gone = false;
      // The sentence follows the owner's state; only another owner or generation asks for another look.
      if (seen && fresh.generation === seen.generation && fresh.ownerId === seen.ownerId) seen = fresh;
    } catch (reason) {
      // Any other error says nothing about the key. A release still checks its owner and generation.
      if (reason instanceof HostError && reason.code === 'notFound') gone = true;
    }
  }

  function lookAgain() {
    if (current) seen = current;
    refusal = null;
  }

  async function confirmed() {
    if (!seen || busy) return;
    const agreed = seen;
    busy = true;
    await runConfirmed(target, (send) => release(send, agreed));
    busy = false;
  }

  async function release(send: Perform, { queue, key, ownerId, generation }: ReleasePreview) {
    const result = await send({ type: 'releaseKey', queue, key, ownerId, generation }, 'changed');
    if (result?.ok && alsoReturn) await send({ type: 'returnJob', id: ownerId });
    if (result?.code === 'changed') {
      refusal = result.message;
      await renew();
    } else if (result) open = false;
  }
</script>

<PopoverFrame
  label="Release key…"
  hint={allowed ? 'Release this key (X)' : (preview.reason ?? 'This action is not available right now.')}
  {allowed}
  danger
  variant="release-popover"
  testid="keys.release"
  bind:open
  focus={() => beginAt(preview.risky ? cancel : confirm)}
>
  {#if seen}
    <h2>Release 1 key<OnTarget {target} /></h2>
    <p class="what">
      <Ident text={row.key} max={36} strong />
      <span class="t2" title="generation {seen.generation}"
        >in queue {row.queue}{#if row.registeredAt !== null}, acquired <Moment at={row.registeredAt} ago />{/if}</span
      >
    </p>
    {#if gone}
      <p class="t2" role="status">This key is no longer held, so there is nothing to release.</p>
    {:else if refusal !== null || changed}
      <p class="warn" role="alert" data-testid="keys.release.changed">
        <Sentence text={refusal ?? 'This key changed after you opened this dialog.'} />
      </p>
      {#if current}
        <p class="t2">
          The owner is now <Ident text={current.ownerId} id max={20} />
          <WordMark word={STATES[current.ownerState]} />. Nothing was released.
        </p>
      {/if}
    {:else}
      <p data-testid="keys.release.preview"><Sentence text={seen.text} /></p>
      {#if canReturn}
        <label class="also">
          <input type="checkbox" data-testid="keys.release.return" bind:checked={alsoReturn} />
          Also move the job back to waiting
        </label>
      {/if}
      <AllowNote />
      <p class="t3">
        {seen.undoable ? 'You can undo the release within 10 seconds.' : 'This cannot be undone.'}
      </p>
    {/if}
    <div class="row-buttons end">
      <button
        class="btn"
        type="button"
        data-testid="keys.release.cancel"
        bind:this={cancel}
        onclick={() => (open = false)}
      >
        {gone ? 'Close' : 'Cancel'}
      </button>
      {#if !gone && (refusal !== null || changed)}
        <button class="btn primary" type="button" data-testid="keys.release.again" onclick={lookAgain}>Refresh</button>
      {:else if !gone}
        <button
          class="btn danger"
          type="button"
          data-testid="keys.release.confirm"
          disabled={busy}
          bind:this={confirm}
          onclick={confirmed}
        >
          {isLookingOnly() ? 'Allow changes and release key' : 'Release key'}
        </button>
      {/if}
    </div>
  {/if}
</PopoverFrame>

<style>
  :global(.release-popover) {
    width: 348px;
  }
  p {
    margin-top: 6px;
    overflow-wrap: anywhere;
  }
  .also {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 24px;
    margin-top: 6px;
  }
  .what {
    margin-top: 2px;
  }
  .end {
    justify-content: flex-end;
    margin-top: 12px;
  }
</style>

<!-- @component Sets how long a key is held from now: 60 s, its own TTL again, any other time, or until its owner ends.
  It needs no confirmation, since it can be undone. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import type { KeyRow } from '../bindings/KeyRow';
  import PopoverFrame from '../components/PopoverFrame.svelte';
  import { perform } from '../lib/actions';
  import { expectedDuration, formatDuration, parsedDuration, parseDuration } from '../lib/durations';
  import { live } from '../lib/live.svelte';
  import { refOf } from './keyActions.svelte';

  interface Props {
    row: KeyRow;
    can?: ActionStatus | undefined;
    open?: boolean;
  }
  let { row, can, open = $bindable(false) }: Props = $props();

  const MINUTE_MS = 60_000;
  const LONGEST_MS = 365 * 86_400_000;
  let text = $state('');
  let input = $state<HTMLInputElement>();
  /** The row that the user decides about, as it was shown. */
  let seen = $state.raw<KeyRow | null>(null);
  let refusal = $state('');

  const wanted = $derived(parseDuration(text));
  const wrong = $derived.by(() => {
    if (text.trim() === '') return '';
    if (wanted === null) return `TTL: ${expectedDuration(text)}.`;
    return wanted < 1 || wanted > LONGEST_MS ? 'TTL: must be between 1ms and 365d.' : '';
  });
  const offers = $derived([
    ...new Set([MINUTE_MS, ...(row.ttlMs !== null ? [row.ttlMs] : []), 10 * MINUTE_MS, 60 * MINUTE_MS]),
  ]);
  const allowed = $derived(live.canAct && (can?.allowed ?? true));

  $effect(() => {
    if (!open) return;
    // The row goes on changing while somebody types.
    untrack(() => {
      seen = row;
      text = '';
      refusal = '';
    });
  });

  async function set(ttlMs: number | null) {
    const result = await perform({ type: 'setKeyWindow', ...refOf(seen ?? row), ttlMs, expiresAt: null }, 'changed');
    if (result?.code === 'changed') refusal = result.message;
    else open = false;
  }
</script>

<PopoverFrame
  label={row.ttlMs === null ? 'Set TTL…' : 'Change TTL…'}
  hint={allowed ? 'Set how long the key is held from now (T)' : (can?.reason ?? 'Not connected to the broker.')}
  {allowed}
  testid="keys.window"
  bind:open
  focus={() => input?.focus()}
>
  <h2>Expire key in</h2>
  <div class="row-buttons">
    {#each offers as ttl (ttl)}
      <button class="btn" type="button" data-testid="keys.window.offer" onclick={() => set(ttl)}>
        {formatDuration(ttl)}{ttl === row.ttlMs ? ' (current TTL)' : ''}
      </button>
    {/each}
  </div>
  <form
    onsubmit={(event) => {
      event.preventDefault();
      if (wanted !== null && !wrong) void set(wanted);
    }}
  >
    <input
      class="field num"
      placeholder="90s"
      aria-label="Custom TTL"
      aria-invalid={wrong !== ''}
      autocomplete="off"
      data-testid="keys.window.text"
      bind:this={input}
      bind:value={text}
    />
    <button class="btn primary" disabled={wanted === null || wrong !== ''} data-testid="keys.window.set">Set</button>
    {#if wanted !== null && !wrong}<span class="t3 num">{parsedDuration(text)}</span>{/if}
  </form>
  {#if wrong}<p class="bad">{wrong}</p>{/if}
  {#if refusal}<p class="warn" role="alert">{refusal}</p>{/if}
  {#if row.ttlMs !== null}
    <button class="link" type="button" data-testid="keys.window.none" onclick={() => set(null)}>
      Remove TTL (keep the key until the job finishes)
    </button>
  {/if}
</PopoverFrame>

<style>
  form {
    display: flex;
    align-items: center;
    gap: 8px;
    margin-top: 8px;
  }
  .field {
    width: 110px;
  }
  .row-buttons,
  p {
    margin-top: 8px;
  }
  .link {
    min-height: 24px;
    margin-top: 8px;
  }
</style>

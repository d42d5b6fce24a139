<!-- @component Sets how long a key is held from now, or removes its TTL. The change can be undone. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { KeyRow } from '../bindings/KeyRow';
  import ConnectionLabel from '../components/ConnectionLabel.svelte';
  import Modal from '../controls/Modal.svelte';
  import { runConfirmed } from '../lib/actions';
  import { expectedDuration, formatDuration, parsedDuration, parseDuration } from '../lib/durations';
  import { visible } from '../lib/format';
  import { quotedQueue } from '../lib/libraries.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import { refOf } from './keyActions.svelte';

  let { open, row, onclose }: { open: boolean; row: KeyRow; onclose: () => void } = $props();

  const form = $props.id();
  const MINUTE_MS = 60_000;
  const LONGEST_MS = 365 * 86_400_000;
  let text = $state('');
  let input = $state<HTMLInputElement>();
  /** The row that the user decides about, as it was shown. */
  let seen = $state.raw<KeyRow | null>(null);

  const wanted = $derived(parseDuration(text));
  const wrong = $derived.by(() => {
    if (text.trim() === '') return '';
    if (wanted === null) return `TTL: ${expectedDuration(text)}.`;
    // Such a key would expire before the user could undo the change.
    if (wanted > 0 && wanted < 10_000 && !/[a-z]/i.test(text))
      return `TTL: add a unit, as in ${wanted}s or ${wanted}ms.`;
    return wanted < 1 || wanted > LONGEST_MS ? 'TTL: must be between 1ms and 365d.' : '';
  });
  const offers = $derived([
    ...new Set([MINUTE_MS, ...(row.ttlMs !== null ? [row.ttlMs] : []), 10 * MINUTE_MS, 60 * MINUTE_MS]),
  ]);
  const isOpen = $derived(open);

  $effect(() => {
    if (!isOpen) return;
    // The row goes on changing while somebody types.
    untrack(() => {
      seen = row;
      text = '';
    });
  });

  async function set(ttlMs: number | null) {
    const request = { type: 'setKeyWindow', ...refOf(seen ?? row), ttlMs, expiresAt: null } as const;
    if (await runConfirmed(currentTarget(), (send) => send(request))) onclose();
  }
</script>

<Modal
  bind:open={() => open, (next) => !next && onclose()}
  title={row.expiresAt === null ? 'Set TTL' : 'Change TTL'}
  testid="keys.window.dialog"
  focus={() => input?.focus()}
>
  <form
    id={form}
    class="vstack"
    onsubmit={(event) => {
      event.preventDefault();
      if (wanted !== null && !wrong) void set(wanted);
    }}
  >
    <p style:overflow-wrap="anywhere"><code>{visible(row.key)}</code> in {quotedQueue(row.queue)}</p>
    <label class="medium" for="{form}-ttl">Expire the key in</label>
    <div class="hstack">
      <input
        id="{form}-ttl"
        class="field num"
        placeholder="90s"
        aria-invalid={wrong !== ''}
        autocomplete="off"
        data-testid="keys.window.text"
        bind:this={input}
        bind:value={text}
      />
      {#if wanted !== null && !wrong}<span class="t3 num">{parsedDuration(text)}</span>{/if}
    </div>
    {#if wrong}<p class="bad">{wrong}</p>{/if}
  </form>
  <div class="row-buttons">
    {#each offers as ttl (ttl)}
      <button
        class="btn small"
        type="button"
        data-testid="keys.window.offer"
        onclick={() => (text = formatDuration(ttl))}
      >
        {formatDuration(ttl)}{ttl === row.ttlMs ? ' (current TTL)' : ''}
      </button>
    {/each}
    {#if row.expiresAt !== null}
      <button class="btn small" type="button" data-testid="keys.window.none" onclick={() => set(null)}>
        Remove TTL
      </button>
    {/if}
  </div>
  <p class="sub">With a TTL, the key can block adds even after its job finishes. Without one, it is released then.</p>
  {#snippet footer()}
    <ConnectionLabel target={currentTarget()} />
    <button class="btn ghost" type="button" onclick={onclose}>Cancel</button>
    <button class="btn primary" {form} disabled={wanted === null || wrong !== ''} data-testid="keys.window.set">
      Set TTL
    </button>
  {/snippet}
</Modal>

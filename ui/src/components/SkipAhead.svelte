<!-- @component Shows that the broker is ephemeral and how far its clock is ahead, and moves the clock forward. -->
<script lang="ts">
  import { perform } from '../lib/actions';
  import { expectedDuration, parseDuration } from '../lib/durations';
  import { duration } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import PopoverFrame from './PopoverFrame.svelte';

  let { offsetMs }: { offsetMs: number } = $props();

  const PRESETS = { '10s': 10_000, '1m': 60_000, '10m': 600_000, '1h': 3_600_000, '1d': 86_400_000 };

  let open = $state(false);
  let busy = $state(false);
  let text = $state('');
  let field = $state<HTMLElement>();
  const typedMs = $derived(parseDuration(text));
  const isInvalid = $derived(text.trim() !== '' && typedMs === null);

  async function skip(ms: number | null) {
    if (!ms || busy) return;
    busy = true;
    const result = await perform({ type: 'skipAhead', ms });
    busy = false;
    if (result?.ok) open = false;
  }
</script>

<span
  class="tag"
  title="This broker keeps its data in memory. All jobs and keys are deleted when it stops."
  data-testid="header.temporary"
>
  Ephemeral<span class="long">&nbsp;broker</span>
  {#if offsetMs > 0}<span class="num" data-testid="header.clockOffset">&nbsp;· {duration(offsetMs)} ahead</span>{/if}
</span>
<PopoverFrame
  label="Skip ahead…"
  hint={live.canAct ? 'Move the broker’s clock forward' : 'Not connected to the broker.'}
  allowed={live.canAct}
  testid="header.skip"
  bind:open
  focus={() => field?.focus()}
>
  <h2>Skip ahead</h2>
  <p class="t2">
    Moves the broker’s clock forward. Keys expire, and delayed jobs and schedules become due, as if the time had passed.
  </p>
  <div class="row-buttons">
    {#each Object.entries(PRESETS) as [label, ms] (label)}
      <button class="btn num" type="button" disabled={busy} data-testid="header.skip.{label}" onclick={() => skip(ms)}>
        +{label}
      </button>
    {/each}
  </div>
  <form
    onsubmit={(event) => {
      event.preventDefault();
      void skip(typedMs);
    }}
  >
    <input
      class="field"
      aria-label="Duration"
      aria-invalid={isInvalid}
      placeholder="Duration, such as 1h 30m"
      autocomplete="off"
      spellcheck="false"
      data-testid="header.skip.duration"
      bind:this={field}
      bind:value={text}
    />
    <button class="btn primary" disabled={busy || !typedMs} data-testid="header.skip.confirm">Skip ahead</button>
  </form>
  {#if isInvalid}<p class="warn" data-testid="header.skip.error">Duration: {expectedDuration(text)}.</p>{/if}
</PopoverFrame>

<style>
  .tag {
    display: inline-flex;
    padding: 3px 10px;
    border: 1px dashed var(--warn);
    border-radius: 13px;
    color: var(--warn);
    white-space: nowrap;
  }
  p {
    margin: 6px 0 10px;
  }
  form {
    display: flex;
    gap: 8px;
    margin-top: 10px;
  }
  input {
    flex: 1;
    min-width: 0;
  }
  .warn {
    margin-bottom: 0;
  }
  @media (max-width: 1099px) {
    .long {
      display: none;
    }
  }
</style>

<!-- @component Whether the window only looks at a place elsewhere, in the header. One press allows changes or takes that back. -->
<script lang="ts">
  import { span } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { lookOnly, mayChange, stillLeft } from '../lib/places.svelte';
  import Icon from '../components/Icon.svelte';

  const MINUTE_MS = 60_000;
  const place = $derived(live.overview?.place);
  const left = $derived.by(() => {
    const ms = stillLeft(place?.changeMsLeft);
    return ms === null ? null : span(Math.max(1, Math.ceil(ms / MINUTE_MS)) * MINUTE_MS);
  });
</script>

{#if place && !live.readOnly}
  {#if place.mayChange}
    <button
      class="state warn"
      type="button"
      title="Switch back to read-only"
      data-testid="header.changes"
      data-allowed="yes"
      onclick={() => void lookOnly()}
    >
      Changes allowed{#if left}<span class="num long">&nbsp;· {left}</span>{/if}
    </button>
  {:else}
    <button
      class="state"
      type="button"
      title="This connection is read-only. Click to allow changes"
      data-testid="header.changes"
      data-allowed="no"
      onclick={() => void mayChange()}
    >
      <Icon name="lock" size={13} /> read-only
    </button>
  {/if}
{/if}

<style>
  .state {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    flex: none;
    min-height: 26px;
    padding: 1px 10px;
    border: 1px solid var(--ctl);
    border-radius: 13px;
    background: none;
    white-space: nowrap;
    cursor: pointer;
  }
  .state:hover {
    background: var(--bg2);
  }
  .state:not(.warn) {
    color: var(--text2);
  }
  @media (max-width: 1099px) {
    .long {
      display: none;
    }
  }
</style>

<!-- @component What a lane does with every add: its number, strategy, window and delay. A change starts the run anew. -->
<script lang="ts">
  import type { LaneSpec } from '../bindings/LaneSpec';
  import type { LaneStrategy } from '../bindings/LaneStrategy';
  import Icon from '../components/Icon.svelte';
  import { durations, hasKey, LANE_STRATEGIES, needsTtl, withStrategy } from './strategies';

  interface Props {
    at: number;
    spec: LaneSpec;
    chosen: boolean;
    removable: boolean;
    onchoose: () => void;
    onchange: (spec: LaneSpec) => void;
    onremove: () => void;
    /** Absent where nothing can be sent. */
    onuse?: (() => void) | undefined;
  }
  let { at, spec, chosen, removable, onchoose, onchange, onremove, onuse }: Props = $props();

  const TTLS = [500, 1_000, 1_500, 2_000, 3_000, 5_000, 8_000, 10_000, 30_000, 60_000];
  const DELAYS = [500, 1_000, 2_000, 3_000, 5_000];
</script>

<div class="head">
  <div class="line">
    <button
      class="number"
      class:chosen
      type="button"
      aria-pressed={chosen}
      aria-label="Apply the worker buttons to lane {at + 1} only"
      title="Apply the worker buttons to this lane only ({at + 1})"
      data-testid="playground.lane.choose"
      onclick={onchoose}>{at + 1}</button
    >
    <select
      aria-label="Lane {at + 1} strategy"
      data-testid="playground.strategy"
      value={spec.strategy}
      onchange={(event) => onchange(withStrategy(spec, event.currentTarget.value as LaneStrategy))}
    >
      {#each Object.entries(LANE_STRATEGIES) as [value, label] (value)}<option {value}>{label}</option>{/each}
    </select>
    {#if removable}
      <button
        class="btn bare"
        type="button"
        aria-label="Remove lane {at + 1}"
        title="Remove this lane"
        onclick={onremove}
      >
        <Icon name="close" size={12} />
      </button>
    {/if}
  </div>
  <div class="line">
    {#if hasKey(spec.strategy)}
      <select
        aria-label="Lane {at + 1} TTL"
        title="How long the key is held"
        data-testid="playground.ttl"
        value={String(spec.ttlMs ?? '')}
        onchange={(event) => onchange({ ...spec, ttlMs: Number(event.currentTarget.value) || null })}
      >
        {#if !needsTtl(spec.strategy)}<option value="">no TTL</option>{/if}
        {#each durations(TTLS, spec.ttlMs) as { value, label } (value)}<option {value}>TTL {label}</option>{/each}
      </select>
    {/if}
    <select
      aria-label="Lane {at + 1} delay"
      title="How long each job is delayed before it can run"
      value={String(spec.delayMs)}
      onchange={(event) => onchange({ ...spec, delayMs: Number(event.currentTarget.value) })}
    >
      <option value="0">no delay</option>
      {#each durations(DELAYS, spec.delayMs || null) as { value, label } (value)}<option {value}>delay {label}</option
        >{/each}
    </select>
  </div>
  {#if onuse}
    <button class="link" type="button" data-testid="playground.use" onclick={onuse}>Use this strategy…</button>
  {/if}
</div>

<style>
  .head {
    display: flex;
    flex-direction: column;
    justify-content: center;
    gap: 5px;
    min-width: 0;
  }
  .line {
    display: flex;
    align-items: center;
    gap: 5px;
  }
  .number {
    flex: none;
    width: 24px;
    height: 24px;
    padding: 0;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: none;
    cursor: pointer;
  }
  .number.chosen {
    border-color: var(--accent);
    background: var(--accent);
    color: var(--on-accent);
    font-weight: 600;
  }
  select {
    flex: 1 1 0;
    min-width: 0;
    height: 24px;
    padding: 0 2px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text);
    font-size: 12px;
    text-overflow: ellipsis;
  }
  .link {
    align-self: flex-start;
    min-height: 24px;
    font-size: 12px;
  }
</style>

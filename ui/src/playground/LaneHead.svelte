<!-- @component A lane's rule set, strategy, TTL and delay. A change resets the run. -->
<script lang="ts">
  import type { LaneSpec } from '../bindings/LaneSpec';
  import type { LaneStrategy } from '../bindings/LaneStrategy';
  import type { RuleSet } from '../bindings/RuleSet';
  import MoreMenu from '../components/MoreMenu.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import { play } from './play.svelte';
  import { durations, hasKey, needsTtl, withRules, withStrategy } from './strategies';

  interface Props {
    at: number;
    spec: LaneSpec;
    chosen: boolean;
    /** The items of the lane's menu. Each receives the lane's index. */
    actions: RowAction<number>[];
    onchoose: () => void;
    onchange: (spec: LaneSpec) => void;
  }
  let { at, spec, chosen, actions, onchoose, onchange }: Props = $props();

  const TTLS = [500, 1_000, 1_500, 2_000, 3_000, 5_000, 8_000, 10_000, 30_000, 60_000];
  const DELAYS = [500, 1_000, 2_000, 3_000, 5_000];

  const ruleSet = $derived(play.ruleSet(spec.rules));

  function chooseRules(id: RuleSet) {
    const next = play.ruleSet(id);
    if (next) onchange(withRules(spec, next));
  }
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
      class="rules"
      aria-label="Lane {at + 1} rule set"
      title={ruleSet?.source}
      data-testid="playground.rules"
      value={spec.rules}
      onchange={(event) => chooseRules(event.currentTarget.value as RuleSet)}
    >
      {#each play.ruleSets as { id, label } (id)}<option value={id}>{label}</option>{/each}
    </select>
    <MoreMenu testid="playground.lane" label="Actions for lane {at + 1}" {actions} row={at} />
  </div>
  <div class="line">
    <select
      aria-label="Lane {at + 1} strategy"
      data-testid="playground.strategy"
      value={spec.strategy}
      onchange={(event) => onchange(withStrategy(spec, event.currentTarget.value as LaneStrategy))}
    >
      {#each ruleSet?.strategies ?? [] as { strategy, label } (strategy)}<option value={strategy}>{label}</option
        >{/each}
    </select>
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
    {:else if spec.strategy === 'jobId' && ruleSet?.retainsJobIds}
      <select
        class="retention"
        aria-label="Lane {at + 1} finished jobs"
        title="Whether finished jobs are kept, or removed with removeOnComplete and removeOnFail"
        data-testid="playground.retention"
        value={spec.removeWhenFinished ? 'remove' : 'keep'}
        onchange={(event) => onchange({ ...spec, removeWhenFinished: event.currentTarget.value === 'remove' })}
      >
        <option value="keep">keep jobs</option>
        <option value="remove">remove jobs</option>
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
    flex: 1 1 auto;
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
  .retention {
    flex: none;
  }
  .rules {
    font-weight: 600;
  }
</style>

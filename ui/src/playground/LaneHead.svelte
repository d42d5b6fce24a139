<!-- @component A lane's rule set, strategy, TTL and delay. -->
<script lang="ts">
  import type { LaneSpec } from '../bindings/LaneSpec';
  import type { RuleSet } from '../bindings/RuleSet';
  import MoreMenu from '../components/MoreMenu.svelte';
  import Select from '../controls/Select.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import { catalog } from './catalog.svelte';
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
  let { at, spec: stored, chosen, actions, onchoose, onchange }: Props = $props();

  /** `ttl` is a file's name for the default strategy with a TTL. */
  const spec = $derived<LaneSpec>(stored.strategy === 'ttl' ? { ...stored, strategy: 'plain' } : stored);

  const TTLS = [500, 1_000, 1_500, 2_000, 3_000, 5_000, 8_000, 10_000, 30_000, 60_000];
  const DELAYS = [500, 1_000, 2_000, 3_000, 5_000];
  const RETENTIONS = [
    { value: 'keep', label: 'Keep jobs' },
    { value: 'remove', label: 'Remove jobs' },
  ];

  const ruleSet = $derived(catalog.ruleSet(spec.rules));
  const strategies = $derived(ruleSet?.strategies.map(({ strategy, label }) => ({ value: strategy, label })) ?? []);
  const ttls = $derived([
    ...(needsTtl(spec.strategy) ? [] : [{ value: 0, label: 'No TTL' }]),
    ...durations(TTLS, spec.ttlMs || null, 'TTL '),
  ]);
  const delays = $derived([{ value: 0, label: 'No delay' }, ...durations(DELAYS, spec.delayMs || null, 'Delay ')]);

  function chooseRules(id: RuleSet) {
    const next = catalog.ruleSet(id);
    if (next) onchange(withRules(spec, next));
  }
</script>

<div class="head">
  <div class="line">
    <button
      class="btn icon"
      type="button"
      aria-pressed={chosen}
      aria-label="Pull, complete and fail jobs in lane {at + 1} only"
      title="Pull, complete and fail jobs in this lane only ({at + 1})"
      data-testid="playground.lane.choose"
      onclick={onchoose}
    >
      {at + 1}
    </button>
    <Select
      label="Lane {at + 1} rule set"
      testid="playground.rules"
      options={catalog.ruleSets.map(({ id, label }) => ({ value: id, label }))}
      bind:value={() => spec.rules, chooseRules}
    />
    <MoreMenu testid="playground.lane" label="Actions for lane {at + 1}" {actions} row={at} />
  </div>
  <div class="line">
    <Select
      label="Lane {at + 1} strategy"
      testid="playground.strategy"
      options={strategies}
      bind:value={() => spec.strategy, (strategy) => onchange(withStrategy(spec, strategy))}
    />
  </div>
  <div class="line">
    {#if hasKey(spec.strategy)}
      <Select
        label="Lane {at + 1} TTL"
        testid="playground.ttl"
        options={ttls}
        bind:value={() => spec.ttlMs ?? 0, (ttlMs) => onchange({ ...spec, ttlMs: ttlMs || null })}
      />
    {:else if spec.strategy === 'jobId' && ruleSet?.retainsJobIds}
      <Select
        label="Lane {at + 1} finished jobs"
        testid="playground.retention"
        options={RETENTIONS}
        bind:value={
          () => (spec.removeWhenFinished ? 'remove' : 'keep'),
          (retention) => onchange({ ...spec, removeWhenFinished: retention === 'remove' })
        }
      />
    {/if}
    <Select
      label="Lane {at + 1} delay"
      testid="playground.delay"
      options={delays}
      bind:value={() => spec.delayMs, (delayMs) => onchange({ ...spec, delayMs })}
    />
  </div>
</div>

<style>
  .head {
    --control: 26px;
    display: flex;
    flex-direction: column;
    justify-content: center;
    gap: var(--s1);
    min-width: 0;
    padding-block: var(--s1);
    font-size: 12px;
  }
  .line {
    display: flex;
    align-items: center;
    gap: var(--s1);
  }
  .line :global(.select-button) {
    flex: 1 1 auto;
    gap: 2px;
    padding-left: var(--s2);
  }
</style>

<!-- @component "What if a queue used a different rule?": a rule, what it would have done to the adds of the log, and the ways to use it.
  Queue and rule are in the address. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { RuleOptions } from '../bindings/RuleOptions';
  import type { WhatIfView } from '../bindings/WhatIfView';
  import Banner from '../components/Banner.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { clock, plural, visible } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { route, setParams } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import Answer from '../whatif/Answer.svelte';
  import Groups from '../whatif/Groups.svelte';
  import { chosenParts, readRule } from '../whatif/rule';
  import PlayMenu from '../whatif/PlayMenu.svelte';
  import RuleCode from '../whatif/RuleCode.svelte';
  import RuleForm from '../whatif/RuleForm.svelte';
  import RulesInForce from '../whatif/RulesInForce.svelte';
  import UseRule from '../whatif/UseRule.svelte';

  const GROUPS = 50;

  let limit = $state(GROUPS);
  let using = $state(false);
  let coding = $state(false);
  const answer = new Detail<WhatIfView>();
  const queues = new Detail<Awaited<ReturnType<typeof fetchQueues>>>();
  const fetchQueues = () => ask({ type: 'queues' });

  const params = $derived(route.place.params);
  const own = $derived(params.own === '1');
  const view = $derived(answer.value);

  function look() {
    const [queue, rule] = [params.queue || null, readRule(params.rule)];
    return answer.load(() => ask({ type: 'whatIf', queue, rule, withOwn: own, after: 0, limit }), false);
  }

  // Each press changes the address, and is answered.
  $effect(() => {
    void [params.queue, params.rule, own, limit];
    untrack(() => void look());
  });
  void queues.load(fetchQueues, true);
  followPulse(1_000, () => {
    void queues.load(fetchQueues, false);
    // Rows hold still under the eyes of whoever reads them; where nothing is to be read yet, the first adds are waited for.
    if (view && view.adds < 2) void look();
  });

  const change = (rule: RuleOptions) => setParams({ queue: view?.queue ?? '', rule: JSON.stringify(rule) });

  function leaveOut(parts: string[]) {
    if (!view) return;
    const chosen = chosenParts(view.rule, view.parts);
    const all = chosen.length > 0 ? chosen : view.parts.map((part) => part.name);
    const same = all.filter((part) => !parts.includes(part));
    if (same.length > 0) change({ ...view.rule, same });
  }
</script>

<div class="list">
  <div class="bar">
    <h1>What if</h1>
    <label class="t2">
      <span class="sr">queue</span>
      <select
        class="field"
        data-testid="whatif.queue"
        value={view?.queue ?? ''}
        onchange={(event) => setParams({ queue: event.currentTarget.value, rule: '', own: '' }, true)}
      >
        {#if view && !view.queues.some((queue) => queue.name === view.queue)}
          <option value={view.queue}>{visible(view.queue) || 'a queue'}</option>
        {/if}
        {#each view?.queues ?? [] as queue (queue.name)}
          <option value={queue.name} title={plural(queue.adds, 'add')}>{visible(queue.name)}</option>
        {/each}
      </select>
    </label>
    <span class="t2 cut question">used a different rule?</span>
    <span class="acts">
      {#if view && view.adds > 0}
        <PlayMenu query={{ queue: view.queue, rule: view.rule, withOwn: own, after: 0, limit: 0 }} />
      {/if}
      <button
        class="btn"
        type="button"
        disabled={!view?.queue}
        data-testid="whatif.code"
        onclick={() => (coding = true)}>Copy as code…</button
      >
      {#if !live.readOnly}
        <button
          class="btn primary"
          type="button"
          disabled={!view?.queue}
          data-testid="whatif.use"
          onclick={() => (using = true)}>Apply rule…</button
        >
      {/if}
    </span>
  </div>
  {#if answer.error && live.connected}
    <Banner kind="bad" testid="whatif.error">
      <span>{answer.error}</span>
      <button class="btn" type="button" onclick={() => setParams({ rule: '' })}>Reset rule</button>
    </Banner>
  {/if}
  <RulesInForce
    queues={queues.value?.rows ?? []}
    logged={view?.queues ?? []}
    onchange={(queue, { rule }) => setParams({ queue, rule: JSON.stringify(rule), own: '' }, true)}
  />
  {#if view}
    <div class="halves" class:dimmed={!live.connected}>
      <RuleForm rule={view.rule} parts={view.parts} onchange={change} />
      <div class="result">
        <Answer {view} {own} onleaveout={leaveOut} onown={() => setParams({ own: own ? '' : '1' })} />
        {#if view.adds > 0}
          <p class="as-of t3 num">
            As of {clock(view.now, view.now, settings.times === 'utc', false)}
            <button class="link" type="button" data-testid="whatif.again" onclick={() => void look()}>Refresh</button>
          </p>
          <Groups {view} onmore={() => (limit += GROUPS)} />
        {/if}
      </div>
    </div>
    <UseRule bind:open={using} queue={view.queue} rule={view.rule} text={view.ruleText} programs={view.programs} />
    <RuleCode bind:open={coding} queue={view.queue} rule={view.rule} />
  {/if}
</div>

<style>
  .list {
    container-type: inline-size;
  }
  h1 {
    font-size: 13px;
    line-height: 18px;
    white-space: nowrap;
  }
  label {
    display: flex;
    align-items: center;
    gap: 6px;
    min-width: 0;
    white-space: nowrap;
  }
  select {
    min-width: 60px;
    max-width: 220px;
    font-weight: 600;
    color: var(--text);
  }
  .acts {
    display: flex;
    flex: none;
    gap: 8px;
    margin-left: auto;
  }
  .halves {
    flex: 1;
    display: grid;
    grid-template-columns: 330px minmax(0, 1fr);
    min-height: 0;
  }
  .dimmed {
    opacity: 0.6;
  }
  .result {
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
    overflow: auto;
  }
  .as-of {
    padding: 4px 16px;
    font-size: 12px;
  }
  .as-of .link {
    min-height: 24px;
    margin-left: 6px;
  }
  @container (max-width: 900px) {
    .halves {
      grid-template-columns: 264px minmax(0, 1fr);
    }
    .question {
      display: none;
    }
  }
</style>

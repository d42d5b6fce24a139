<!-- @component The Rules screen: the active deduplication rules, and a form that tests a rule on the add log. The queue and the
  rule under test are in the route. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { QueuesView } from '../bindings/QueuesView';
  import type { RuleOptions } from '../bindings/RuleOptions';
  import type { WhatIfView } from '../bindings/WhatIfView';
  import Banner from '../components/Banner.svelte';
  import Icon from '../components/Icon.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import Select from '../controls/Select.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { clock } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go, route, setParams } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import ActiveRules from '../whatif/ActiveRules.svelte';
  import Answer from '../whatif/Answer.svelte';
  import Groups from '../whatif/Groups.svelte';
  import PlayMenu from '../whatif/PlayMenu.svelte';
  import { chosenParts, readRule } from '../whatif/rule';
  import RuleCode from '../whatif/RuleCode.svelte';
  import RuleForm from '../whatif/RuleForm.svelte';
  import UseRule from '../whatif/UseRule.svelte';

  const GROUPS_PAGE = 50;

  const result = new Detail<WhatIfView & { question: string }>();
  const queues = new Detail<QueuesView>();
  let limit = $state(GROUPS_PAGE);
  let applying = $state(false);
  let showingCode = $state(false);
  let ttlInvalid = $state(false);

  const params = $derived(route.place.params);
  const withOwn = $derived(params.own === '1');
  const view = $derived(result.value);
  const ruled = $derived(queues.value?.rows.filter((row) => row.rule) ?? []);
  const queueOptions = $derived(
    [...new Set([...(view?.queues ?? []).map(({ name }) => name), ...ruled.map(({ name }) => name), view?.queue ?? ''])]
      .filter((name) => name !== '')
      .map((name) => ({ value: name, label: `Queue: ${queueText(name)}` })),
  );
  const question = $derived(JSON.stringify([params.queue, params.rule]));
  /** The rule that is being simulated. A further edit must build on it, and not on the displayed result. */
  const pendingRule = $derived(view?.question === question || result.error ? null : readRule(params.rule));
  /** The result is that of an earlier rule while the form has an error, and until the response arrives. */
  const isOutdated = $derived(ttlInvalid || result.error !== null || view?.question !== question);

  function simulate(): Promise<void> {
    const [queue, rule] = [params.queue || null, readRule(params.rule)];
    return result.load(
      async () => ({ question, ...(await ask({ type: 'whatIf', queue, rule, withOwn, after: 0, limit })) }),
      false,
    );
  }
  const loadQueues = (): Promise<void> => queues.load(() => ask({ type: 'queues' }), false);

  $effect(() => {
    void [params.queue, params.rule, withOwn, limit];
    untrack(() => void simulate());
  });
  void loadQueues();
  followPulse(1_000, () => {
    void loadQueues();
    // A result stays unchanged while the user reads it, unless there were too few adds to have one.
    if (view && view.adds < 2) void simulate();
  });

  const change = (rule: RuleOptions): void =>
    setParams({ queue: params.queue || (view?.queue ?? ''), rule: JSON.stringify(rule) });

  function exclude(fields: string[]): void {
    if (!view) return;
    const rule = pendingRule ?? view.rule;
    const chosen = chosenParts(rule, view.parts);
    const compared = chosen.length > 0 ? chosen : view.parts.map((field) => field.name);
    const same = compared.filter((field) => !fields.includes(field));
    if (same.length > 0) change({ ...rule, same });
  }
</script>

<div class="list">
  <div class="bar ruled">
    <h1>Rules</h1>
    {#if view?.queue || ruled.length > 0}<span class="t3 cut">Deduplicate jobs without changing your code.</span>{/if}
  </div>
  {#if queues.error && live.connected}
    <Banner kind="bad" testid="whatif.rules.error"><span>Cannot load the active rules. {queues.error}</span></Banner>
  {/if}
  {#if queues.value && (view?.queue || ruled.length > 0)}
    <ActiveRules
      queues={ruled}
      logged={view?.queues ?? []}
      onedit={(queue, rule) => setParams({ queue, rule: JSON.stringify(rule), own: '' }, true)}
    />
  {/if}
  {#if view?.queue}
    <div class="bar ruled">
      <h2>Test a rule</h2>
      <div class="queue">
        <Select
          value={view.queue}
          options={queueOptions}
          label="Queue"
          testid="whatif.queue"
          onchange={(queue) => setParams({ queue, rule: '', own: '' }, true)}
        />
      </div>
      <span class="grow"></span>
      {#if view.adds > 0 && !isOutdated}
        <PlayMenu query={{ queue: view.queue, rule: view.rule, withOwn, after: 0, limit: 0 }} />
      {/if}
      <button
        class="btn ghost"
        type="button"
        disabled={isOutdated}
        data-testid="whatif.code"
        onclick={() => (showingCode = true)}
      >
        <Icon name="code" size={16} />Copy as code…
      </button>
      {#if !live.readOnly}
        <button
          class="btn primary"
          type="button"
          disabled={isOutdated}
          data-testid="whatif.use"
          onclick={() => (applying = true)}
        >
          Apply rule…
        </button>
      {/if}
    </div>
  {/if}
  {#if result.error && live.connected}
    <Banner kind="bad" testid="whatif.error">
      <span>{result.error}</span>
      <button class="btn small" type="button" onclick={() => setParams({ rule: '' })}>Reset rule</button>
    </Banner>
  {/if}
  {#if view?.queue}
    <div class={['columns', { dimmed: !live.connected }]}>
      {#key view.queue}<RuleForm
          rule={pendingRule ?? view.rule}
          parts={view.parts}
          bind:ttlInvalid
          onchange={change}
        />{/key}
      <div class="result">
        <Answer {view} own={withOwn} onleaveout={exclude} onown={() => setParams({ own: withOwn ? '' : '1' })}>
          {#if view.adds > 0}
            <p class="sub num">
              As of {clock(view.now, view.now, settings.times === 'utc', false)}
              <button class="link" type="button" data-testid="whatif.again" onclick={() => void simulate()}>
                Refresh
              </button>
            </p>
          {/if}
        </Answer>
        {#if view.adds > 0}<Groups {view} onmore={() => (limit += GROUPS_PAGE)} />{/if}
      </div>
    </div>
    <UseRule bind:open={applying} queue={view.queue} rule={view.rule} text={view.ruleText} programs={view.programs} />
    <RuleCode bind:open={showingCode} queue={view.queue} rule={view.rule} />
  {:else if view && queues.value}
    <div class="under" data-testid="whatif.empty">
      <EmptyState icon="rules" title={ruled.length > 0 ? 'No adds to test a rule on' : 'No rules'}>
        <p>
          Rules deduplicate bunqueue jobs without changes to your code. Add some jobs, then test a rule on them before
          you enforce it.
        </p>
        <button class="btn" type="button" onclick={() => go('start')}>See how to add jobs</button>
      </EmptyState>
    </div>
  {/if}
</div>

<style>
  .list {
    container-type: inline-size;
  }
  h2 {
    margin-right: var(--s2);
    white-space: nowrap;
  }
  .queue {
    display: flex;
    min-width: 0;
    max-width: 260px;
  }
  .columns {
    flex: 1;
    display: grid;
    grid-template-columns: 320px minmax(0, 1fr);
    min-height: 0;
  }
  .dimmed {
    opacity: 0.6;
  }
  .result {
    min-height: 0;
    overflow: auto;
  }
  .link {
    min-height: 24px;
    margin-left: 6px;
  }
  @container (max-width: 960px) {
    .columns {
      grid-template-columns: 288px minmax(0, 1fr);
    }
  }
</style>

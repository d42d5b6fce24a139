<!-- @component The single adds behind a row of repeats, newest first. Each opens in full. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { AddRow } from '../bindings/AddRow';
  import type { AddsPage } from '../bindings/AddsPage';
  import AddList from '../components/AddList.svelte';
  import Drawer from '../components/Drawer.svelte';
  import Outcome from '../story/Outcome.svelte';
  import Ident from '../components/Ident.svelte';
  import { capitalized, plural, duration } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { setParams } from '../lib/route.svelte';
  import { CHIPS } from '../lib/words';
  import { toneOf } from './decision';

  let { group, onclose }: { group: number; onclose: () => void } = $props();

  const PAGE_ROWS = 50;
  const pager: Pager<AddRow, AddsPage> = new Pager<AddRow, AddsPage>((after) =>
    ask({
      type: 'adds',
      filter: '',
      exactly: null,
      chip: 'all',
      after,
      limit: PAGE_ROWS,
      since: null,
      grouped: false,
      within: group,
    }),
  );
  const rows = $derived(pager.rows);
  const newest = $derived(rows[0]);
  const total = $derived(pager.last?.total ?? 0);

  $effect(() => {
    void group;
    untrack(() => pager.reset());
  });
  $effect(() => () => pager.end());
  // It grows for ten seconds at most.
  followPulse(500, () => pager.refresh(0, rows.length - 1));
</script>

<Drawer label="Grouped adds" testid="adds" {onclose}>
  {#snippet title()}Grouped adds{/snippet}
  {#if newest}
    {const oldest = $derived(rows.at(-1) ?? newest)}
    <Outcome tone={toneOf(newest)} icon={CHIPS[newest.chip].icon} title={capitalized(CHIPS[newest.chip].text)}>
      <p>
        <b class="num" data-testid="adds.group.count">{plural(total, 'add')}</b> to
        <code>{queueText(newest.queue)}</code>
        {#if newest.idText}with <Ident text={newest.idText} max={40} />{/if}
        had the same decision{rows.length === total && newest.at > oldest.at
          ? ` within ${duration(newest.at - oldest.at)}`
          : ''}.
      </p>
    </Outcome>
    <button
      class="btn primary"
      type="button"
      data-testid="adds.group.list"
      onclick={() => setParams({ within: String(group), open: '' }, true)}
    >
      Show as list
    </button>
    <hr />
    <h3>Individual adds</h3>
    <AddList {rows} />
    {#if pager.more}
      <div class="gap">
        <button class="btn" type="button" onclick={() => pager.grow()}>Load more</button>
      </div>
    {/if}
  {:else if pager.ready}
    <p class="t2">These adds are no longer in the add log.</p>
  {:else if pager.error && live.connected}
    <p class="bad">{pager.error.message}</p>
  {/if}
</Drawer>

<!-- @component The drawer of an add: the decision and its reason, what was discarded, and the request and response. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import type { AddDetail } from '../bindings/AddDetail';
  import type { AddRow } from '../bindings/AddRow';
  import Drawer from '../components/Drawer.svelte';
  import DrawerActions from '../components/DrawerActions.svelte';
  import DrawerAnswer from '../components/DrawerAnswer.svelte';
  import Sentence from '../components/Sentence.svelte';
  import Highlighted from '../controls/Highlighted.svelte';
  import { removedId } from '../jobs/removed';
  import KeyHistory from '../keys/KeyHistory.svelte';
  import { supports } from '../lib/capabilities';
  import { provideCurrentRow } from '../lib/currentRow.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { capitalized, clock, count, momentTitle, visible } from '../lib/format';
  import { hrefTo, jobLinks } from '../lib/links';
  import { ask, followPulse } from '../lib/live.svelte';
  import { isBullMq } from '../lib/queueId';
  import { joinKey } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { afterToast } from '../lib/toasts.svelte';
  import { CHIPS } from '../lib/words';
  import { ADD_ACTIONS, addName, hasKey } from './addActions';
  import AddFacts from './AddFacts.svelte';
  import AddPayload from './AddPayload.svelte';
  import AddWarnings from './AddWarnings.svelte';
  import { explanation, toneOf } from './decision';

  let { seq, onclose }: { seq: number; onclose: () => void } = $props();

  const detail = new Detail<AddDetail>();
  const fetchAdd = () => ask({ type: 'add', seq });
  const add = $derived(detail.value);
  const hasLog = $derived(supports('addLog'));
  const late = $derived(add?.row.facts.find((fact) => fact.kind === 'late'));
  let tab = $state('decision');

  $effect(() => {
    void seq;
    void detail.load(fetchAdd, true);
  });
  provideCurrentRow('drawer', () =>
    add && !detail.gone ? { name: addName(add.row), row: add.row, actions: ADD_ACTIONS } : null,
  );
  // The decision is final, but the payloads that replay and the diff need can be evicted.
  followPulse(1000, () => void detail.load(fetchAdd, false));
  afterToast(() => void detail.load(fetchAdd, false));

  function linksOf(row: AddRow): [string, string][] {
    const links = jobLinks(row.jobId).map(([text, href]): [string, string] => [
      text,
      row.end?.isRemoved ? hrefTo('jobs', { open: removedId(row.seq) }) : href,
    ]);
    if (hasKey(row)) links.push([row.idText, hrefTo('keys', { open: joinKey(row.queue, row.idText) })]);
    return links;
  }

  const isCompared = $derived(!!add?.data && !!add.ownerData && add.data.text !== add.ownerData.text);
</script>

<Drawer label="Add {seq}" testid="adds" {onclose}>
  {#snippet title()}
    {#if add}Received at <time class="num" title={momentTitle(add.row.at)}
        >{clock(add.row.at, add.now, settings.times === 'utc', true)}</time
      >{:else}Add #{seq}{/if}
  {/snippet}

  {#if detail.gone}
    <p class="callout tone-gray notice" data-testid="adds.gone">This add is no longer in the add log.</p>
  {:else if detail.error}
    <p class="callout tone-danger notice" role="alert">{detail.error}</p>
  {/if}
  {#if add}
    {@const row = add.isJobGone && !add.row.end?.isRemoved ? { ...add.row, jobId: null } : add.row}
    <DrawerAnswer
      tone={toneOf(row)}
      icon={CHIPS[row.chip].icon}
      title={capitalized(CHIPS[row.chip].text)}
      testid="adds.why"
    >
      <p><Sentence text={explanation(row)} links={linksOf(row)} /></p>
      {#if late}<div data-testid="adds.late"><b>{capitalized(late.label)}.</b> {late.text}</div>{/if}
      {#if add.since}<div class="t2" data-testid="adds.since"><Sentence text={add.since} /></div>{/if}
    </DrawerAnswer>
    <DrawerActions
      testid="adds"
      actions={ADD_ACTIONS}
      prefer={['replay', 'replayFlow', 'showJob', 'showKey']}
      {row}
      can={add.can}
    />
    <hr />
    {#if row.queue && (hasKey(row) || row.idKind === 'jobId')}
      <KeyHistory queue={row.queue} key={row.idText} jobId={row.idKind === 'jobId'} seq={row.seq} />
      <hr />
    {/if}
    <AddWarnings {add} {isCompared} />
    {#if !isCompared || ((!hasLog || isBullMq(row.queue)) && !(add.data?.complete && add.ownerData?.complete))}
      <h3>Payload</h3>
      <AddPayload {add} />
    {/if}

    {#if hasLog}
      <Tabs.Root bind:value={tab}>
        <Tabs.List class="tabs" aria-label="Add details">
          {#each ['decision', 'request', 'response'] as name (name)}
            <Tabs.Trigger value={name} class="tab" data-testid="adds.tab.{name}">{capitalized(name)}</Tabs.Trigger>
          {/each}
        </Tabs.List>
        <Tabs.Content value="decision"><AddFacts {add} /></Tabs.Content>
        <Tabs.Content value="request">
          <div class="vstack">
            <dl class="facts-list" data-testid="adds.asked">
              {#each add.asked as option (option.name)}
                <dt><code>{option.name}</code></dt>
                <dd><code>{visible(option.value)}</code></dd>
              {/each}
            </dl>
            {#if add.asked.length === 0}<p class="t2">No options were recorded for this add.</p>{/if}
            {#if isCompared}<AddPayload {add} />{/if}
          </div>
        </Tabs.Content>
        <Tabs.Content value="response">
          <div class="vstack" data-testid="adds.answered">
            <pre class="card card-row"><Highlighted text={add.answered} /></pre>
            {#if !isBullMq(row.queue)}<p class="sub num">
                Response sent after {count(row.tookUs)}µs
              </p>{:else if add.row.jobId}<p class="sub">
                The response is a job ID, whether or not the add created that job.
              </p>{/if}
          </div>
        </Tabs.Content>
      </Tabs.Root>
    {:else}
      <hr />
      <AddFacts {add} />
    {/if}
  {/if}
</Drawer>

<style>
  pre {
    line-height: 19px;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>

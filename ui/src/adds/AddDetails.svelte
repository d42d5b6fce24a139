<!-- @component The drawer of an add: its outcome and reason, what was discarded, how to prevent that, and its history. -->
<script lang="ts">
  import type { AddDetail } from '../bindings/AddDetail';
  import type { AddRow } from '../bindings/AddRow';
  import Drawer from '../components/Drawer.svelte';
  import DrawerActions from '../components/DrawerActions.svelte';
  import Payload from '../components/Payload.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { removedId } from '../jobs/removed';
  import KeyHistory from '../keys/KeyHistory.svelte';
  import { supports } from '../lib/capabilities';
  import { provideCurrentRow } from '../lib/currentRow.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { capitalized, clock, momentTitle } from '../lib/format';
  import { hrefTo, jobLinks } from '../lib/links';
  import { ask, followPulse } from '../lib/live.svelte';
  import { isBullMq } from '../lib/queueId';
  import { joinKey } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { afterToast } from '../lib/toasts.svelte';
  import { CHIPS, STATUSES } from '../lib/words';
  import Brief from '../story/Brief.svelte';
  import Fold from '../story/Fold.svelte';
  import InQueue from '../story/InQueue.svelte';
  import Outcome from '../story/Outcome.svelte';
  import Prevention from '../story/Prevention.svelte';
  import AddDiff from './AddDiff.svelte';
  import { ADD_ACTIONS, addName, hasKey, linkedRow } from './addActions';
  import AddFacts from './AddFacts.svelte';
  import AddPayload from './AddPayload.svelte';
  import AddWarnings from './AddWarnings.svelte';
  import Callers from './Callers.svelte';
  import { outcomeOf, toneOf } from './decision';

  let { seq, onclose }: { seq: number; onclose: () => void } = $props();

  const detail = new Detail<AddDetail>();
  const fetchAdd = () => ask({ type: 'add', seq });
  const add = $derived(detail.value);
  const hasLog = $derived(supports('addLog'));
  const late = $derived(add?.row.facts.find((fact) => fact.kind === 'late'));

  $effect(() => {
    void seq;
    void detail.load(fetchAdd, true);
  });
  provideCurrentRow('drawer', () =>
    add && !detail.gone ? { name: addName(add.row), row: linkedRow(add), actions: ADD_ACTIONS } : null,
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
    {#if add}Add at
      <time class="num" title={momentTitle(add.row.at)}>
        {clock(add.row.at, add.now, settings.times === 'utc', true)}
      </time>
      <InQueue queue={add.row.queue} />{:else}Add #{seq}{/if}
  {/snippet}

  {#if detail.gone}
    <p class="callout tone-gray notice" data-testid="adds.gone">This add is no longer in the add log.</p>
  {:else if detail.error}
    <p class="callout tone-danger notice" role="alert">{detail.error}</p>
  {/if}
  {#if add}
    {const row = $derived(linkedRow(add))}
    {const history = $derived(
      row.queue && (hasKey(row) || row.idKind === 'jobId')
        ? { queue: row.queue, key: row.idText, jobId: row.idKind === 'jobId', seq: row.seq }
        : undefined,
    )}
    {const isDiffComplete = $derived(
      isCompared && ((hasLog && !isBullMq(row.queue)) || (add.data?.complete && add.ownerData?.complete)),
    )}
    <Outcome
      tone={toneOf(row)}
      icon={row.work?.heading ? STATUSES[row.status ?? 'unknown'].icon : CHIPS[row.chip].icon}
      title={outcomeOf(row, add.isReplayed)}
      testid="adds.why"
    >
      <Brief
        parts={{ 'adds.reason': row.reason, 'adds.late': late?.text, 'adds.since': add.since }}
        fold="adds.moreReason"
        links={linksOf(row)}
      />
      {#if row.status && row.work}
        {const word = $derived(STATUSES[row.status])}
        <p data-testid="adds.status" data-status={row.status}>
          <WordMark word={{ ...word, text: `${capitalized(word.text)}.` }} />
          <Sentence text={row.work.text} />
        </p>
      {/if}
      {#if isCompared}<AddDiff {add} isComplete={!!isDiffComplete} />{/if}
      <AddWarnings {row} />
    </Outcome>
    <DrawerActions
      testid="adds"
      actions={ADD_ACTIONS}
      prefer={['replay', 'replayFlow', 'showJob', 'showKey']}
      {row}
      can={add.can}
      isHighlighted={!!row.work?.isMissing}
    />
    {#if add.callers || add.firstCallers}
      <section class="story-section">
        <div class="story-head"><h3>Source lines</h3></div>
        <dl class="facts-list">
          <Callers label="This add" callers={add.callers} testid="adds.callers" />
          <Callers label="The first" callers={add.firstCallers} testid="adds.firstCallers" />
        </dl>
      </section>
    {/if}
    {#if add.output}
      {const what = $derived(row.status === 'failed' ? 'error' : 'result')}
      <section class="story-section">
        <div class="story-head"><h3>{capitalized(what)}</h3></div>
        <Payload text={add.output} what="the {what}" testid="adds.output" />
      </section>
    {/if}
    <Prevention
      screen="adds"
      changes={add.advice ? [{ text: add.advice, code: '', trial: add.trial }] : []}
      {history}
    />
    {#if history}
      {#key row.seq}<KeyHistory query={history} />{/key}
    {/if}
    {#if !isDiffComplete}
      <section class="story-section">
        <div class="story-head"><h3>Payload</h3></div>
        <AddPayload {add} />
      </section>
    {/if}
    <Fold testid="adds.details" label={isDiffComplete ? 'Payload, options and client' : 'Options and client'}>
      <div class="vstack">
        {#if isDiffComplete}<AddPayload {add} />{/if}
        <AddFacts {add} />
      </div>
    </Fold>
  {/if}
</Drawer>

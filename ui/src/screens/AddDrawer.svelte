<!-- @component One add in full: what was asked, how it was decided, the key before and after, the data, the answer. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import type { KeySnapshot } from '../bindings/KeySnapshot';
  import ActionButtons from '../components/ActionButtons.svelte';
  import Diff from '../components/Diff.svelte';
  import Drawer from '../components/Drawer.svelte';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import Moment from '../components/Moment.svelte';
  import Payload from '../components/Payload.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import ReplayJob from '../jobs/ReplayJob.svelte';
  import { supports } from '../lib/capabilities';
  import { capitalized, clock, count, span, visible } from '../lib/format';
  import { brokerNow } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import { settings } from '../lib/settings.svelte';
  import { CHIPS, STATES } from '../lib/words';

  interface Props {
    seq: number;
    grab: boolean;
    actions: RowAction<AddRow>[];
    onclose: () => void;
  }
  let { seq, grab, actions, onclose }: Props = $props();

  const detail = new Detail<Awaited<ReturnType<typeof fetchAdd>>>();
  const fetchAdd = () => ask({ type: 'add', seq });
  const add = $derived(detail.value);
  const row = $derived(add?.row ?? null);
  const hasLog = $derived(supports('addLog'));

  $effect(() => {
    void seq;
    void detail.load(fetchAdd, true);
  });
  // What was decided stays; whether a replay is possible and the owner's data are known can change.
  followPulse(1000, () => void detail.load(fetchAdd, false));

  /** Returns a function that loads all the data of a job. */
  function jobData(id: string | null) {
    return id === null ? undefined : (plain: boolean) => ask({ type: 'jobData', id, part: 'data', plain });
  }
</script>

{#snippet face(name: string, key: KeySnapshot | null, testid: string)}
  <div
    class="face"
    data-testid={testid}
    data-owner={key?.ownerId}
    data-state={key?.ownerState}
    title={key ? `generation ${key.generation}` : undefined}
  >
    <div class="t3">{name}</div>
    {#if key}
      <div><Ident text={key.ownerId} id max={18} /> <WordMark word={STATES[key.ownerState]} /></div>
      <div class="t2 num">
        {#if key.expiresAt !== null}
          expires at {clock(key.expiresAt, brokerNow(), settings.times === 'utc', true)}{key.ttlMs !== null
            ? ` (TTL ${span(key.ttlMs)})`
            : ''}
        {:else}no TTL{/if}
      </div>
    {:else}<div class="t2">not held</div>{/if}
  </div>
{/snippet}

<Drawer label="Add {seq}" testid="adds" {grab} {onclose}>
  {#snippet title()}
    <h2 class="head">
      {#if row}<WordMark word={CHIPS[row.chip]} warn={row.warn} /> <span class="t2 at"><Moment at={row.at} log /></span>
      {:else}Add #{seq}{/if}
    </h2>
    {#if row}
      {@const source = [hasLog ? `Add #${seq}` : '', row.queue, visible(row.name), visible(row.client)]
        .filter(Boolean)
        .join(' · ')}
      <div class="t2 cut num" title={source}>{source}</div>
    {/if}
  {/snippet}

  {#if detail.gone}
    <p class="note t2" data-testid="adds.gone">This add is no longer in the add log.</p>
  {:else if detail.error}
    <p class="note bad">{detail.error}</p>
  {/if}
  {#if add && row}
    <p class="why" data-testid="adds.why"><Sentence text={row.why} /></p>
    {#if !hasLog && add.data && add.ownerData && !(add.data.complete && add.ownerData.complete)}
      <p class="t2" data-testid="adds.notCompared">The payloads are too large to compare.</p>
    {:else if add.data && add.ownerData}
      <h3>Discarded payload</h3>
      <Diff left={add.data.text} right={add.ownerData.text} leftName="discarded" rightName="kept (existing job)" />
      <p class="t2 remedy">
        To use the newest payload instead, set <code>replace: true</code>.
        <button class="link" type="button" onclick={() => go('playground', { s: 'search-as-you-type' })}
          >Compare in Playground</button
        >
      </p>
    {/if}
    {#each row.facts as fact (fact.label)}
      <p class="fact" class:lost={fact.warn} data-testid="adds.fact">
        <Icon name={fact.warn ? 'warn' : 'info'} />
        <span><b>{capitalized(fact.label)}.</b> <span class="t2"><Sentence text={fact.text} /></span></span>
      </p>
    {/each}
    {#if row.replayOf !== null}
      <p class="fact">
        <Icon name="return" />
        <span>
          Replay of <button class="link num" type="button" onclick={() => go('adds', { open: String(row.replayOf) })}
            >#{row.replayOf}</button
          >
        </span>
      </p>
    {/if}
    <div class="row-buttons">
      <ActionButtons testid="adds" {actions} {row} can={add.can} />
      {#if !hasLog && supports('replay') && row.jobId && add.data?.complete}
        {@const data = add.data}
        <ReplayJob id={row.jobId} own={row.decision === 'created'} read={() => Promise.resolve(data.text)} />
      {/if}
    </div>

    {#if add.steps.length > 0}
      <h3>Decision</h3>
      <ol data-testid="adds.steps">
        {#each add.steps as step, i (i)}<li><Sentence text={step} /></li>{/each}
      </ol>
    {/if}

    {#if row.idKind === 'jobId'}
      <h3>Job ID <code class="t2">{visible(row.idText)}</code></h3>
      <p class="t2" data-testid="adds.jobId">
        {#if row.chip === 'returned' && row.jobId}
          {@const id = row.jobId}
          In use by
          <button class="link" type="button" onclick={() => go('jobs', { open: id })}
            ><Ident text={id} id max={30} /></button
          >
        {:else}Not in use at the time of the add.{/if}
      </p>
    {:else if row.idKind !== 'none' && row.idKind !== 'unknown' && hasLog}
      <h3>Key <code class="t2">{visible(row.idText)}</code></h3>
      <div class="faces">
        {@render face('before', add.keyBefore, 'adds.keyBefore')}
        {@render face('after', add.keyAfter, 'adds.keyAfter')}
      </div>
    {/if}

    <h3>Payload</h3>
    {#key row.seq}
      {#if add.data}
        <Payload
          text={add.data}
          what="the payload"
          testid="adds.data"
          file="add-{seq}.json"
          whole={add.can.some((can) => can.action === 'replay' && can.allowed)
            ? (plain) => ask({ type: 'addData', seq, plain })
            : !hasLog && !add.data.complete && ['created', 'replaced'].includes(row.decision)
              ? jobData(row.jobId)
              : undefined}
        />
      {:else if !hasLog}
        <p class="t2">{live.overview?.place?.unknown ?? 'The payload was not stored.'}</p>
        {#if add.ownerData}
          <p class="t2 gap">Payload of the existing job:</p>
          <Payload
            text={add.ownerData}
            what="the payload"
            testid="adds.ownerData"
            whole={add.ownerData.complete ? undefined : jobData(row.jobId)}
          />
        {/if}
      {:else}
        <p class="t2">
          The add log did not store this payload. {row.dataPreview ? 'Preview:' : ''} <code>{row.dataPreview}</code>
        </p>
      {/if}
    {/key}

    {#if hasLog}
      <h3>Request</h3>
      <dl class="facts-list" data-testid="adds.asked">
        {#each add.asked as option (option.name)}<dt><code>{option.name}</code></dt>
          <dd><code>{visible(option.value)}</code></dd>{/each}
      </dl>

      <h3>Response</h3>
      <p class="t2 num" data-testid="adds.answered"><code>{add.answered}</code> in {count(row.tookUs)}µs</p>
    {/if}
  {/if}
</Drawer>

<style>
  .head {
    display: flex;
    align-items: center;
    gap: 10px;
  }
  .at {
    font-size: 13px;
    font-weight: 400;
  }
  .note,
  .why {
    margin-top: 10px;
  }
  .why {
    overflow-wrap: anywhere;
  }
  .fact {
    display: flex;
    gap: 7px;
    margin-top: 6px;
    color: var(--text2);
    overflow-wrap: anywhere;
  }
  .fact.lost {
    color: var(--warn);
  }
  .row-buttons {
    margin-top: 12px;
  }
  .remedy {
    margin-top: 6px;
  }
  ol {
    padding-left: 20px;
  }
  li {
    padding: 1px 0;
    overflow-wrap: anywhere;
  }
  li::marker {
    color: var(--text3);
    font-variant-numeric: tabular-nums;
  }
  h3 code {
    overflow-wrap: anywhere;
    font-weight: 400;
  }
  .faces {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: 8px;
  }
  .face {
    min-width: 0;
    padding: 6px 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
    overflow-wrap: anywhere;
  }
</style>

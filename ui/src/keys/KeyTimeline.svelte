<!-- @component What really happened to a key or job ID, drawn like a lane of the playground. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { KeyHistory } from '../bindings/KeyHistory';
  import type { KeyHistoryQuery } from '../bindings/KeyHistoryQuery';
  import Sentence from '../components/Sentence.svelte';
  import { timeSince, timeUntil } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { clock, middle, timeLeft, visible } from '../lib/format';
  import { hrefTo } from '../lib/links';
  import { ask, followPulse, live } from '../lib/live.svelte';

  import { go, joinKey, quoted, route, setParams } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { compareInPlayground } from '../playground/compare';
  import LaneAxis from '../playground/LaneAxis.svelte';
  import LaneLegend from '../playground/LaneLegend.svelte';
  import LanePicture from '../playground/LanePicture.svelte';
  import { axisOf, jobText, keyText, realDomain, type Thing } from '../playground/layout';

  const props: { query: KeyHistoryQuery } = $props();
  const query = untrack(() => props.query);

  /** A longer history can be zoomed in to this many adds. */
  const ZOOMED_ADDS = 6;
  const PREVIEW_CHARS = 48;

  const detail = new Detail<KeyHistory>();
  const history = $derived(detail.value);
  let width = $state(0);
  let isZoomed = $state(false);
  let isComparing = $state(false);
  let pointed = $state.raw<Thing | null>(null);

  /** The loads that are running or due. A slow server gets one request at a time. */
  let loads = 0;
  async function load() {
    if (++loads > 1) return;
    while (loads > 0) {
      loads = 1;
      await detail.load(() => ask({ type: 'keyHistory', ...query }), false);
      loads -= 1;
    }
  }
  void load();
  followPulse(
    () => (route.place.at ? 2_000 : 500 + (history?.adds.length ?? 0)),
    () => void load(),
  );

  const adds = $derived(history?.adds ?? []);
  const startedAt = $derived(history?.startedAt ?? 0);
  const lastEvent = $derived(history?.times.at(-1) ?? 0);
  const held = $derived(history?.keys.find((key) => key.to === null));
  const isOpen = $derived(held !== undefined || history?.jobs.some((job) => !job.end));
  const isLive = $derived(live.connected && !live.paused);
  const now = $derived(
    Math.max(history?.now ?? 0, isOpen && isLive ? timeSince(startedAt + lastEvent) : 0) - startedAt,
  );
  const expiresAt = $derived(held?.until ? startedAt + held.until : null);
  const leftMs = $derived(expiresAt && isLive ? expiresAt - timeUntil(expiresAt) : null);
  // Not every server reports an expiry as a change.
  const overdueSeconds = $derived(Math.max(0, Math.ceil(-(leftMs ?? 0) / 1000)));
  $effect(() => {
    if (overdueSeconds > 0) untrack(() => void load());
  });

  const selected = $derived(adds.findIndex((add) => add.seq === query.seq));
  const domain = $derived.by(() => {
    const end = Math.min(adds.length, selected === -1 ? Infinity : Math.max(ZOOMED_ADDS, selected + ZOOMED_ADDS / 2));
    const [first, next] = isZoomed ? [adds[end - ZOOMED_ADDS], adds[end]] : [];
    return realDomain(history?.times ?? [], first?.t ?? 0, next?.t ?? Math.max(lastEvent, isOpen ? now : 0), startedAt);
  });
  const ticks = $derived(axisOf(domain, width, settings.times === 'utc'));
  const time = (t: number) => clock(startedAt + t, startedAt + now, settings.times === 'utc', true);
  const pointedAdd = $derived(pointed?.kind === 'add' ? adds[pointed.index] : undefined);
  const description = $derived.by(() => {
    if (!history || !pointed) return undefined;
    const [job, key] = [history.jobs[pointed.index], history.keys[pointed.index]];
    if (pointed.kind === 'job') return job && jobText(job, now, history.payloads, time);
    return pointedAdd?.why ?? (key && keyText(key, history.payloads, false, time));
  });
  const listParams: Record<string, string> = query.jobId
    ? { q: `queue:${quoted(query.queue)} id:${quoted(query.key)}` }
    : { key: joinKey(query.queue, query.key) };

  function openAdd() {
    if (!pointedAdd) return;
    const open = String(pointedAdd.seq);
    if (query.seq === null) go('adds', { ...listParams, open });
    else setParams({ open }, true);
  }

  async function compare() {
    isComparing = true;
    await compareInPlayground(query);
    isComparing = false;
  }
</script>

{#if detail.error}<p class="bad" role="alert">Could not load the history. {detail.error}</p>{/if}
{#if history?.times.length === 0}
  <p class="t2">The add log has no adds with this {query.jobId ? 'job ID' : 'key'}. {history.notes.join(' ')}</p>
{:else if history}
  {@const newest = adds.at(-1)}
  <p class="result" data-testid="timeline.result">{history.result}</p>
  <p class="sub num" data-testid="timeline.counts">
    {history.counts} logged for this {query.jobId ? 'ID' : 'key'}{leftMs !== null && leftMs > 0
      ? ` · expires in ${timeLeft(leftMs)}`
      : ''}
  </p>
  <div class="card">
    <div bind:clientWidth={width}>
      <LaneAxis {ticks} {width} />
      <LanePicture
        lane={history}
        name={history.result}
        at={0}
        from={domain.from}
        to={domain.to}
        real={domain.real}
        {width}
        t={now}
        payloads={history.payloads}
        {ticks}
        {selected}
        {pointed}
        onpoint={(thing) => (pointed = thing)}
        onopen={openAdd}
      />
    </div>
    <div class="legend">
      <LaneLegend lanes={[history]} isToScale={false} />
      <div class:popup={description} role="status" data-testid="timeline.said">
        {#if pointedAdd}<p class="t2 num">
            {time(pointedAdd.t)} <code>{visible(middle(pointedAdd.dataPreview, PREVIEW_CHARS))}</code>
          </p>{/if}
        {#if description}<Sentence text={description} />{/if}
      </div>
    </div>
  </div>
  {#if newest && query.seq === null && adds.length > 1}
    <p class="t2 note" data-testid="timeline.newest">
      <a href={hrefTo('adds', { ...listParams, open: String(newest.seq) })}>Newest add</a> · <Sentence
        text={newest.why}
      />
    </p>
  {/if}
  {#if history.notes.length > 0}<p class="sub note" data-testid="timeline.notes">{history.notes.join(' ')}</p>{/if}
  {#if newest}
    <div class="hstack">
      <button class="link" type="button" disabled={isComparing} onclick={compare}>Compare in Playground</button>
      <span class="grow"></span>
      {#if adds.length > ZOOMED_ADDS}<button
          class="link"
          type="button"
          data-testid="timeline.zoom"
          onclick={() => (isZoomed = !isZoomed)}>Zoom {isZoomed ? 'out' : 'in'}</button
        >{/if}
      <a href={hrefTo('adds', listParams)} data-testid="keys.showAdds">List adds</a>
    </div>
  {/if}
{/if}

<style>
  .result {
    font-size: 14px;
    font-weight: 600;
  }
  .card {
    margin-block: 6px;
    padding: var(--s1);
  }
  .legend {
    position: relative;
    padding: var(--s1) var(--s1) 0;
    font-size: 11px;
    line-height: 16px;
  }
  .popup {
    position: absolute;
    inset: var(--s1) 0 auto;
    padding: var(--s2);
    font-size: 12px;
    line-height: 18px;
    pointer-events: none;
  }
  .legend :global(.legend) {
    column-gap: var(--s2);
  }
  .note {
    margin-bottom: 6px;
  }
  p,
  .popup {
    overflow-wrap: anywhere;
  }
  p a {
    text-decoration: underline;
    text-underline-offset: 3px;
  }
  .hstack {
    gap: var(--s3);
  }
</style>

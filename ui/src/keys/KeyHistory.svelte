<!-- @component What really happened to a key or job ID, kept up to date. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { KeyHistory } from '../bindings/KeyHistory';
  import type { KeyHistoryQuery } from '../bindings/KeyHistoryQuery';
  import { timeUntil } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { timeLeft } from '../lib/format';
  import { hrefTo } from '../lib/links';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { joinKey, quoted, route } from '../lib/route.svelte';
  import History from '../story/History.svelte';

  const props: { query: KeyHistoryQuery } = $props();
  const query = untrack(() => props.query);

  const detail = new Detail<KeyHistory>();
  const history = $derived(detail.value);
  let isComparing = $state(false);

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

  const until = $derived(history?.keys.find((key) => key.to === null)?.until);
  const expiresAt = $derived(history && until ? history.startedAt + until : null);
  const leftMs = $derived(expiresAt && live.connected && !live.paused ? expiresAt - timeUntil(expiresAt) : null);
  const isMinimum = $derived(history?.ttlIsMinimum ?? false);
  // Not every server reports an expiry as a change.
  const overdueSeconds = $derived(Math.max(0, Math.ceil(-(leftMs ?? 0) / 1000)));
  $effect(() => {
    if (overdueSeconds > 0 && !isMinimum) untrack(() => void load());
  });

  const rows = $derived.by(() => {
    const events = history?.events ?? [];
    const present = events.at(-1);
    if (!present || leftMs === null || leftMs <= 0) return events;
    const detail = `Expires in ${timeLeft(leftMs)}${isMinimum ? ' or later' : ''}`;
    return [...events.slice(0, -1), { ...present, detail }];
  });
  const listParams: Record<string, string> = query.jobId
    ? { q: `queue:${quoted(query.queue)} id:${quoted(query.key)}` }
    : { key: joinKey(query.queue, query.key) };
  const hrefOf = (seq: number) =>
    hrefTo('adds', { ...(query.seq === null ? listParams : route.place.params), open: String(seq) });

  async function compare() {
    isComparing = true;
    try {
      await (await import('../playground/compare')).compareInPlayground(query);
    } finally {
      isComparing = false;
    }
  }
</script>

<History
  summary={history?.adds.length ? history.summary : ''}
  {rows}
  now={history?.now ?? 0}
  selected={query.seq}
  {hrefOf}
>
  {#if detail.error}<p class="bad" role="alert">Could not load the history. {detail.error}</p>{/if}
  {#if history?.adds.length === 0}<p class="t2">
      The add log has no adds with this {query.jobId ? 'job ID' : 'key'}.
    </p>{/if}
  {#if history?.notes.length}<p class="sub" data-testid="timeline.notes">{history.notes.join(' ')}</p>{/if}
  {#if history?.adds.length}
    <div class="hstack">
      <button class="link" type="button" disabled={isComparing} onclick={compare}>Compare in Playground</button>
      <a class="push" href={hrefTo('adds', listParams)} data-testid="keys.showAdds">List adds</a>
    </div>
  {:else if !history && !detail.error}<div class="loading" aria-busy="true"></div>{/if}
</History>

<style>
  .hstack,
  p {
    margin-top: 6px;
  }
  /* Keeps the content below in place while the history loads. */
  .loading {
    height: 140px;
  }
</style>

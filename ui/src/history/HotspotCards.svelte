<!-- @component The top errors, slowest jobs and most deduplicated keys in a time range. Each entry opens its jobs or adds. -->
<script lang="ts">
  import type { HotspotsView } from '../bindings/HotspotsView';
  import { count, plural, took, visible } from '../lib/format';
  import { queueTerm, quotedQueue } from '../lib/libraries.svelte';
  import { go, joinKey, quoted, term } from '../lib/route.svelte';
  import { rangeFilter, type TimeRange } from './periods';

  let { view, queue, range }: { view: HotspotsView; queue: string; range: TimeRange } = $props();

  interface Entry {
    name: string;
    value: string;
    details: string;
    open: () => void;
  }

  function showJobs(inQueue: string, filter: string): void {
    go('jobs', { queue: inQueue, q: `${filter} ${rangeFilter('ended', range)}` });
  }

  function showAdds({ queue: inQueue, key, isJobId }: HotspotsView['keys'][number]): void {
    const time = rangeFilter('added', range);
    if (isJobId) go('adds', { q: `${queueTerm(inQueue)} ${term('id', key, '=')} ${time}` });
    else go('adds', { key: joinKey(inQueue, key), q: time });
  }

  const errors = $derived(
    view.errors.map((error): Entry => ({
      name: error.example,
      value: count(error.jobs),
      details: `${error.names.join(', ')} · ${count(error.failed)} failed permanently`,
      open: () => showJobs(queue, `error:${error.parts.map(quoted).join('*')}`),
    })),
  );
  const slowest = $derived(
    view.slowest.map((slow): Entry => ({
      name: slow.name,
      value: took(slow.p95),
      details: `${plural(slow.jobs, 'job')} in ${quotedQueue(slow.queue)} · median ${took(slow.median)}`,
      open: () => showJobs(slow.queue, term('name', slow.name, '=')),
    })),
  );
  const keys = $derived(
    view.keys.map((key): Entry => ({
      name: key.key,
      value: count(key.absorbed),
      details: `${key.isJobId ? 'Job ID' : 'Key'} in ${quotedQueue(key.queue)}`,
      open: () => showAdds(key),
    })),
  );
</script>

{#snippet card(title: string, unit: string, testid: string, entries: Entry[], none: string)}
  <section class="card">
    <div class="hstack">
      <h2 class="grow">{title}</h2>
      <span class="sub">{unit}</span>
    </div>
    <ul>
      {#each entries as { name, value, details, open }, index (index)}
        <li data-testid={testid}>
          <button class="link mono cut" type="button" title={visible(name)} onclick={open}>
            {visible(name) || '(empty)'}
          </button>
          <span class="medium num">{value}</span>
          <span class="sub">{visible(details)}</span>
        </li>
      {:else}
        <li class="t3 none">{none}</li>
      {/each}
    </ul>
  </section>
{/snippet}

{@render card('Top errors', 'Jobs', 'history.error', errors, 'No errors')}
{@render card('Slowest jobs', '95th percentile', 'history.slow', slowest, 'No finished jobs')}
{@render card('Top keys by duplicate count', 'Duplicates', 'history.key', keys, 'No duplicates')}

<style>
  section {
    padding: 10px var(--s3);
  }
  h2 {
    font: 600 var(--t-md) var(--sans);
    letter-spacing: normal;
  }
  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: 0 var(--s2);
    margin-top: var(--s1);
  }
  button {
    min-height: 24px;
    text-align: left;
  }
  li .sub {
    grid-column: span 2;
    margin-top: -2px;
    overflow-wrap: anywhere;
    pointer-events: none;
  }
</style>

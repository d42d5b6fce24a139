<!-- @component What hurt most in a time: errors, slow names, keys that absorbed. Each leads to its rows. -->
<script lang="ts">
  import type { HotspotsView } from '../bindings/HotspotsView';
  import { count, plural, took, visible } from '../lib/format';
  import { go, joinKey, quoted, term } from '../lib/route.svelte';
  import { during, type TimeSpan } from './charts';

  let { view, queue, time }: { view: HotspotsView; queue: string; time: TimeSpan } = $props();

  const showJobs = (queue: string, filter: string) => go('jobs', { queue, q: `${filter} ${during('ended', time)}` });
</script>

{#snippet row(testid: string, text: string, figure: string, more: string, onclick: () => void)}
  <li data-testid={testid}>
    <button class="link mono cut" type="button" title={visible(text)} {onclick}>{visible(text) || '(empty)'}</button>
    <b class="num">{figure}</b>
    <span class="t3">{visible(more)}</span>
  </li>
{/snippet}

<div class="lists">
  <section>
    <h2>Errors</h2>
    <ul>
      {#each view.errors as { parts, example, jobs, failed, names }, at (at)}
        {@render row(
          'history.error',
          example,
          plural(jobs, 'job'),
          `${count(failed)} failed permanently · Job ${names.length === 1 ? 'name' : 'names'}: ${names.join(', ')}`,
          () => showJobs(queue, `error:${parts.map(quoted).join('*')}`),
        )}
      {:else}<li class="t3">None.</li>{/each}
    </ul>
  </section>
  <section>
    <h2>Slowest jobs <small class="t3">95th percentile</small></h2>
    <ul>
      {#each view.slowest as { queue, name, jobs, median, p95 }, at (at)}
        {@render row(
          'history.slow',
          name,
          took(p95),
          `median ${took(median)} · ${plural(jobs, 'job')} in ${queue}`,
          () => showJobs(queue, term('name', name, '=')),
        )}
      {:else}<li class="t3">None.</li>{/each}
    </ul>
  </section>
  <section>
    <h2>Keys and job IDs with the most duplicates</h2>
    <ul>
      {#each view.keys as { queue, key, isJobId, absorbed }, at (at)}
        {@render row('history.key', key, plural(absorbed, 'duplicate'), `in ${queue}`, () =>
          isJobId
            ? go('adds', { q: `${term('queue', queue, '=')} ${term('id', key, '=')} ${during('added', time)}` })
            : go('adds', { key: joinKey(queue, key), q: during('added', time) }),
        )}
      {:else}<li class="t3">None.</li>{/each}
    </ul>
  </section>
</div>
<p class="t3">{view.note}</p>

<style>
  .lists {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: 24px;
  }
  h2 {
    padding-bottom: 4px;
    font-size: 13px;
  }
  small {
    font-size: 11px;
    font-weight: 400;
  }
  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: 0 8px;
    padding: 2px 0 4px;
    border-top: 1px solid var(--line);
  }
  button {
    min-height: 24px;
    text-align: left;
  }
  li span {
    grid-column: span 2;
    overflow-wrap: anywhere;
    font-size: 12px;
  }
</style>

<!-- @component The tree that a job belongs to: each job above those that it waits for, and what holds it up. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { SvelteMap } from 'svelte/reactivity';
  import type { FlowJob } from '../bindings/FlowJob';
  import type { FlowView } from '../bindings/FlowView';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { count, shortId, visible } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, followPulse } from '../lib/live.svelte';
  import { plainId, route, setParams } from '../lib/route.svelte';
  import { STATES } from '../lib/words';
  import { flowRows } from './flowRows';

  let { id }: { id: string } = $props();

  /** Deeper jobs are not indented further. */
  const DEPTH_MAX = 8;
  const flow = new Detail<FlowView>();
  const presses = new SvelteMap<string, number>();
  const rows = $derived(flowRows(flow.value?.jobs ?? [], id, presses));

  const look = () => void flow.load(() => ask({ type: 'flow', id }), false);
  $effect(() => {
    void id;
    untrack(look);
  });
  followPulse(route.place.at ? 10_000 : 1_000, look);

  function byState(jobs: FlowJob[]): string {
    const states = [...new Set(jobs.map((job) => job.state))];
    return states
      .map((state) => `${count(jobs.filter((job) => job.state === state).length)} ${STATES[state].text}`)
      .join(', ');
  }
</script>

{#if flow.error}<p class="bad gap">{flow.error}</p>{/if}
<ul class="gap">
  {#each rows as { job, depth, hidden }, at (at)}
    <li style:--depth={Math.min(depth, DEPTH_MAX)} aria-level={depth + 1} aria-current={job.id === id && !hidden}>
      {#if hidden}
        <button
          class="link"
          type="button"
          data-testid="jobs.flow.more"
          onclick={() => presses.set(job.id, (presses.get(job.id) ?? 0) + 1)}
        >
          More: {byState(hidden)}
        </button>
      {:else}
        {const name = $derived(visible([job.name, shortId(plainId(job.id))].filter(Boolean).join(' · ')))}
        <div class="pair" data-testid="jobs.flow.job" data-id={job.id}>
          <button
            class="link mono cut"
            type="button"
            title="{name} in {queueText(job.queue)}"
            disabled={job.state === 'gone'}
            onclick={() => setParams({ open: job.id }, true)}
          >
            {name}
          </button>
          <span class="state"><WordMark word={STATES[job.state]} /></span>
        </div>
        {#if job.why}<p class="t2" data-testid="jobs.flow.why"><Sentence text={job.why} /></p>{/if}
      {/if}
    </li>
  {/each}
</ul>
{#if flow.value?.note}<p class="t2 gap">{flow.value.note}</p>{/if}

<style>
  /* A line for each level above it. */
  li {
    padding: 0 4px 0 calc(var(--depth) * 14px + 4px);
    background: repeating-linear-gradient(to right, transparent 0 7px, var(--line) 7px 8px, transparent 8px 14px) 0 0 /
      calc(var(--depth) * 14px) 100% no-repeat;
    overflow-wrap: anywhere;
  }
  li[aria-current='true'] {
    background-color: var(--sel);
  }
  button {
    min-height: 24px;
    text-align: left;
  }
  .state {
    flex: none;
    margin-left: auto;
  }
</style>

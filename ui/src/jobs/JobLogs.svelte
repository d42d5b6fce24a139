<!-- @component A job's log lines, with a search field. -->
<script lang="ts">
  import type { LogLine } from '../bindings/LogLine';
  import Moment from '../components/Moment.svelte';
  import { visible, visibleLines } from '../lib/format';

  let { logs }: { logs: LogLine[] } = $props();

  let search = $state('');
  const lines = $derived(logs.filter((line) => line.text.toLowerCase().includes(search.trim().toLowerCase())));
</script>

<div class="vstack">
  {#if logs.length === 0}<p class="t2">This job has no logs.</p>
  {:else}
    <input
      class="field"
      type="text"
      placeholder="Search logs"
      aria-label="Search logs"
      data-testid="jobs.logs.find"
      bind:value={search}
    />
    {#if lines.length === 0}<p class="t2">No matching lines.</p>{/if}
  {/if}
  <ol class="mono" data-testid="jobs.logs">
    {#each lines as line, at (at)}
      <li>
        {#if line.at !== null}<span class="t3"><Moment at={line.at} log /></span>{/if}
        {#if line.level}<span class="t2">{visible(line.level)}</span>{/if}
        <span class="text">{visibleLines(line.text)}</span>
      </li>
    {/each}
  </ol>
</div>

<style>
  ol {
    list-style: none;
  }
  li {
    padding: 3px 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  .text {
    white-space: pre-wrap;
  }
</style>

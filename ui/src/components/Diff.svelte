<!-- @component Two payloads line by line: what the owner has, and what came. -->
<script lang="ts">
  import { DIFF_LINES_MAX, diffLines } from '../lib/diff';

  let { left, right, leftName, rightName }: { left: string; right: string; leftName: string; rightName: string } =
    $props();

  const lines = $derived(diffLines(left, right));
  const SIGN = { same: ' ', left: '−', right: '+' } as const;
</script>

{#if lines}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
  <div class="diff mono" tabindex="0" role="group" aria-label="Payload diff" data-testid="adds.diff">
    {#each lines as line, i (i)}
      <div class={line.kind}>
        <span aria-hidden="true">{SIGN[line.kind]}</span>
        {#if line.kind !== 'same'}<span class="sr">{line.kind === 'left' ? leftName : rightName}: </span>{/if}
        <span class="text">{line.text}</span>
      </div>
    {/each}
  </div>
  <p class="t3">− {leftName} &nbsp; + {rightName}</p>
{:else}
  <p class="t2">The payloads are too long to compare (more than {DIFF_LINES_MAX} lines).</p>
{/if}

<style>
  .diff {
    max-height: 320px;
    overflow: auto;
    padding: 6px 0;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
  }
  .diff > div {
    display: flex;
    gap: 8px;
    padding: 0 8px;
  }
  .text {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .left {
    color: var(--rejected);
  }
  .right {
    color: var(--created);
  }
  p {
    margin-top: 4px;
    font-size: 11px;
  }
</style>

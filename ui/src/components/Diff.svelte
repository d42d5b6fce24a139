<!-- @component Compares two payloads line by line. Long runs of equal lines are collapsed. -->
<script lang="ts">
  import { collapse, DIFF_LINES_MAX, diffLines } from '../lib/diff';
  import { plural } from '../lib/format';

  interface Props {
    removed: string;
    added: string;
    removedLabel: string;
    addedLabel: string;
    /** Lists added lines before the removed lines that they replace. */
    addedFirst?: boolean;
  }
  let { removed, added, removedLabel, addedLabel, addedFirst = false }: Props = $props();

  const lines = $derived(addedFirst ? diffLines(added, removed) : diffLines(removed, added));
  // The outermost braces say nothing.
  const shown = $derived(collapse(lines?.filter((line) => line.kind !== 'same' || !/^[{}]$/.test(line.text)) ?? []));
</script>

{#if lines}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
  <div class="diff card mono" tabindex="0" role="group" aria-label="Payload diff" data-testid="adds.diff">
    {#each shown as line, at (at)}
      {#if typeof line === 'number'}
        <div class="sub skipped">{plural(line, 'equal line')}</div>
      {:else if line.kind === 'same'}
        <div class="t2"><span class="sign"></span><span class="text">{line.text}</span></div>
      {:else}
        {const isAdded = $derived((line.kind === 'left') === addedFirst)}
        {const previous = $derived(shown[at - 1])}
        <div class="changed toned tone-{isAdded ? 'ok' : 'danger'}">
          <span class="sign" aria-hidden="true">{isAdded ? '+' : '-'}</span><span class="text">{line.text}</span>
          <span class={['label', { sr: typeof previous === 'object' && previous.kind === line.kind }]}>
            {isAdded ? addedLabel : removedLabel}
          </span>
        </div>
      {/if}
    {/each}
  </div>
{:else}
  <p class="t2">The payloads are too long to compare (more than {DIFF_LINES_MAX} lines).</p>
{/if}

<style>
  .diff {
    position: relative;
    max-height: 174px;
    padding: 6px 0;
    overflow: auto;
  }
  .diff > div {
    display: flex;
    padding: 0 var(--s3);
  }
  .sign {
    flex: none;
    width: 1ch;
  }
  .text {
    flex: 1;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .changed {
    background: var(--tint);
  }
  .label,
  .skipped {
    font: 500 12px/20px var(--sans);
  }
  .label {
    padding-left: var(--s2);
  }
  .skipped {
    justify-content: center;
  }
</style>

<!-- @component What became of an add, and why, in two lines: if the sentence needs only one, the other shows a warning,
  such as what was lost, or else the data. Compact rows have one line. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { CHIPS } from '../lib/words';

  let { row, compact = false }: { row: AddRow; compact?: boolean } = $props();

  /** Must match `of` in crates/inspect/src/adds/lost.rs. */
  const WHOLE_ADD = 'the entire add';
  const chip = $derived(CHIPS[row.chip]);
  /** The decision, with which the sentence begins. */
  const word = $derived(/^(Key transferred|\w+( again)?)/.exec(row.short)?.[0] ?? '');
  const warning = $derived.by(() => {
    if (row.lost === WHOLE_ADD) return 'no job was created';
    if (row.lost !== null) return `discarded: ${row.lost}`;
    return row.facts
      .filter((fact) => fact.warn)
      .map((fact) => fact.label)
      .join(', ');
  });
</script>

<div class="what" class:compact>
  <p title={row.why} data-testid="adds.sentence">
    {#if row.fault}<span class="fault" title="Injected fault" data-testid="adds.fault">Fault: {row.fault}</span>{/if}
    <span class="word" style:color="var(--{chip.color})"><Icon name={chip.icon} /><b>{word}</b></span><Sentence
      text={row.short.slice(word.length)}
    />
  </p>
  {#if warning}<p class="more warn" title={warning} data-testid="adds.lost">{warning}</p>
  {:else if !compact}<p class="more t3" title={row.dataPreview}><code>{row.dataPreview}</code></p>{/if}
</div>

<style>
  .what {
    height: 36px;
    overflow: hidden;
    white-space: normal;
  }
  p {
    display: -webkit-box;
    overflow: hidden;
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
  }
  .word :global(svg) {
    margin-right: 5px;
  }
  .fault {
    margin-right: 2px;
    padding: 0 5px;
    border: 1px dashed var(--warn);
    border-radius: 4px;
    color: var(--warn);
    font-size: 12px;
    white-space: nowrap;
  }
  .more {
    display: block;
    font-size: 12px;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .compact {
    height: auto;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .compact p {
    display: inline;
  }
  .compact .more {
    margin-left: 10px;
  }
</style>

<!-- @component The decision for an add and its reason. A warning, such as a discarded payload, gets a line of its own. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import Sentence from '../components/Sentence.svelte';
  import { plainText } from '../lib/textWidth';
  import { hasFailed, isOrdinary, sentenceLines, sentenceOf, toneOf, warningLines, warningOf } from './decision';

  let { row, width, compact }: { row: AddRow; width: number; compact: boolean } = $props();

  const sentence = $derived(sentenceOf(row));
  const word = $derived(isOrdinary(row) ? '' : row.lead);
  const warning = $derived(warningOf(row));
  const lines = $derived(compact ? 1 : sentenceLines(row, width));
</script>

<p
  class={{ compact, t3: !word, wraps: lines > 1 }}
  style:--lines={lines}
  title={plainText(row.why)}
  data-testid="adds.sentence"
>
  {#if row.fault}<span class="badge tone-warn" title="Injected fault" data-testid="adds.fault">
      Fault: {row.fault}
    </span>{/if}
  {#if word}<b class="toned tone-{toneOf(row)}">{word}</b>{/if}{#if lines > 1 || sentence.includes('`')}<Sentence
      text={sentence.slice(word.length)}
    />{:else}{sentence.slice(word.length)}{/if}
</p>
{#if warning}<p
    class={[
      'warning',
      {
        settled: !!row.lost && ['completed', 'pending', 'superseded'].includes(row.status ?? ''),
        failed: hasFailed(row),
        compact,
        wraps: !compact,
      },
    ]}
    style:--lines={warningLines(row, width)}
    title={warning}
    data-testid="adds.lost"
  >
    {warning}
  </p>{/if}

<style>
  p {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .wraps {
    display: -webkit-box;
    white-space: normal;
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: var(--lines);
    line-clamp: var(--lines);
  }
  .badge {
    vertical-align: top;
  }
  .warning {
    color: var(--warn);
    font-size: 12px;
    line-height: 18px;
  }
  .settled {
    color: var(--text3);
  }
  .failed {
    color: var(--danger);
  }
  .compact {
    display: inline;
  }
  .warning.compact {
    margin-left: var(--s2);
  }
</style>

<!-- @component Adds as a short list: decision, time, sentence. Each opens in the log. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import { isOrdinary, toneOf } from '../adds/decision';
  import { visible } from '../lib/format';
  import { hrefTo } from '../lib/links';
  import { CHIPS } from '../lib/words';
  import Icon from './Icon.svelte';
  import Moment from './Moment.svelte';
  import Sentence from './Sentence.svelte';

  let { rows }: { rows: AddRow[] } = $props();
</script>

<ul class="card">
  {#each rows as add (add.seq)}
    {const word = $derived(add.lead)}
    <li
      class="tone-{isOrdinary(add) ? 'gray' : toneOf(add)}"
      data-testid="adds.short"
      data-decision={add.decision}
      data-seq={add.seq}
    >
      <a href={hrefTo('adds', { open: String(add.seq) })}>
        <Icon name={CHIPS[add.chip].icon} size={16} />
        <span class="grow">
          <span class="toned medium">{word}</span><Sentence text={add.short.slice(word.length)} />
          <span class="sub source"><Moment at={add.at} log />{add.client ? ` · ${visible(add.client)}` : ''}</span>
        </span>
      </a>
    </li>
  {/each}
</ul>

<style>
  ul {
    overflow: hidden;
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  a {
    display: flex;
    gap: 10px;
    padding: var(--s2) var(--s3);
    color: var(--text2);
    overflow-wrap: anywhere;
  }
  a:hover {
    background: var(--hover);
    text-decoration: none;
  }
  a > :global(svg) {
    margin-top: 2px;
    color: var(--c);
  }
  .source {
    display: block;
  }
</style>

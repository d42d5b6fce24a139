<!-- @component The preview of a move: a summary line, notes, and last a warning. Indented lines are the items of the note above them. -->
<script lang="ts">
  import { visible } from '../lib/format';

  let { text }: { text: string } = $props();

  const [summary, ...notes] = $derived(text.split(/\n(?! )/));
</script>

<b>{summary}</b>
{#if notes.length > 0}
  <ul>
    {#each notes as note, index (index)}
      {const [heading, ...items] = $derived(note.split(/\n +/))}
      <li class={{ warning: index === notes.length - 1 }}>
        {heading}
        {#if items.length > 0}
          <ul class="items">
            {#each items as item, position (position)}<li>{visible(item)}</li>{/each}
          </ul>
        {/if}
      </li>
    {/each}
  </ul>
{/if}

<style>
  ul {
    margin-top: 6px;
    padding-left: 18px;
    list-style: disc;
    overflow-wrap: anywhere;
  }
  .items {
    margin: 2px 0 6px;
    list-style: circle;
  }
  .warning {
    font-weight: 600;
  }
</style>

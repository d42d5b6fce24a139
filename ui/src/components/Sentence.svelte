<!-- @component A sentence of the broker. What it puts between backticks is text of users (keys, ids, options) and shown in mono;
  a shortened id (`…a1b2c3`) is never broken at the end of a line. -->
<script lang="ts">
  import { visible } from '../lib/format';

  interface Props {
    text: string;
    /** Turns code and shortened IDs into links: their URLs, by text. */
    links?: [string, string][];
  }
  let { text, links }: Props = $props();

  const parts = $derived.by(() => {
    const split = text.split('`');
    // An odd number of backticks means one belongs to the text itself; then nothing is marked.
    return split.length % 2 === 1 ? split : [text];
  });
  const urls = $derived(new Map(links));
  const ids = (part: string) => part.split(/(…[0-9a-f]{6}\b)/);
</script>

{#snippet token(piece: string, isCode: boolean)}{#if isCode}<code>{visible(piece)}</code>{:else}<span class="id">
      {piece}
    </span>{/if}{/snippet}
{#snippet linked(piece: string, isCode: boolean)}{#if piece && urls.has(piece)}<a href={urls.get(piece)}>
      {@render token(piece, isCode)}
    </a>{:else}{@render token(piece, isCode)}{/if}{/snippet}

<span>
  {#each parts as part, i (i)}{#if i % 2 === 1}{@render linked(
        part,
        true,
      )}{:else}{#each ids(part) as piece, k (k)}{#if k % 2 === 1}{@render linked(
            piece,
            false,
          )}{:else}{piece}{/if}{/each}{/if}{/each}
</span>

<style>
  .id {
    white-space: nowrap;
  }
  a {
    text-decoration: underline color-mix(in srgb, var(--accent) 35%, transparent);
    text-underline-offset: 3px;
  }
</style>

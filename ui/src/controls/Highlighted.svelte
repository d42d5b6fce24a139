<!-- @component Colored JSON or source code, for use inside a `pre` or `code` element. -->
<script lang="ts">
  import { highlight, type Language } from './highlight';

  let { text, language = 'json' }: { text: string; language?: Language } = $props();

  const tokens = $derived(highlight(text, language));
</script>

{#each tokens as token, index (index)}{#if token.kind === 'plain'}{token.text}{:else}<span class={token.kind}>
      {token.text}
    </span>{/if}{/each}

<style>
  .comment {
    color: var(--text3);
  }
  .property,
  .call {
    color: var(--accent);
  }
  .string {
    color: var(--ok);
  }
  .keyword {
    color: var(--dedup);
  }
  .number {
    color: var(--warn);
  }
</style>

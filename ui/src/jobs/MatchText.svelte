<!-- @component The part of a job that matched the filter. -->
<script lang="ts">
  import type { SearchMatch } from '../bindings/SearchMatch';
  import { visible } from '../lib/format';

  let { match }: { match: SearchMatch } = $props();

  const { place, before, word, after } = $derived(match);
</script>

<span title="{place}: {visible(before + word + after)}">
  <span class="t3">{place}</span>
  <code class="t2">{visible(before)}<mark>{visible(word)}</mark>{visible(after)}</code>
</span>

<style>
  mark {
    border-radius: 2px;
    background: color-mix(in srgb, var(--warn-fill) 30%, transparent);
    color: var(--text);
  }
</style>

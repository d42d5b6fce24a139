<!-- @component A line above everything that says what is wrong and what can be done about it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from './Icon.svelte';

  let { kind, testid, children }: { kind: 'warn' | 'bad'; testid: string; children: Snippet } = $props();
</script>

<div
  class="banner toned tone-{kind === 'bad' ? 'danger' : 'warn'}"
  role={kind === 'bad' ? 'alert' : 'status'}
  data-testid={testid}
>
  <Icon name="warn" />
  {@render children()}
</div>

<style>
  .banner {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 10px;
    padding: var(--s2) var(--s4);
    border-bottom: 1px solid var(--edge);
    background: var(--tint);
  }
  .banner :global(span) {
    color: var(--text);
  }
  /* A long text stays beside the icon. */
  .banner > :global(span) {
    max-width: calc(100% - 30px);
  }
</style>

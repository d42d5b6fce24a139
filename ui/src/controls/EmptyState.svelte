<!-- @component Fills a screen or list that has nothing to show yet. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import type { IconName } from '../lib/icons';

  let { icon, title, children }: { icon: IconName; title: string; children: Snippet } = $props();
</script>

<div class="empty-state vstack">
  <span class="tile tone-gray"><Icon name={icon} size={16} /></span>
  <h2>{title}</h2>
  <div class="vstack t2">{@render children()}</div>
</div>

<style>
  .empty-state {
    max-width: 400px;
    margin: auto;
    padding: var(--s4);
    text-align: center;
  }
  .vstack {
    justify-items: center;
  }
  h2 {
    color: var(--text);
  }
</style>

<!-- @component The queue in a drawer's title. -->
<script lang="ts">
  import QueueName from '../components/QueueName.svelte';
  import { hrefTo } from '../lib/links';

  let { queue }: { queue: string | undefined } = $props();
</script>

{#if queue}<span class="cut">in <a href={hrefTo('jobs', { queue })}><QueueName id={queue} /></a></span>{/if}

<style>
  span {
    flex: 0 1 auto;
    min-width: 48px;
  }
  a {
    text-decoration: underline;
    text-underline-offset: 3px;
  }
</style>

<!-- @component The first screen: a demo of deduplication, a first program, and the way to connect to a server. -->
<script lang="ts">
  import { live } from '../lib/live.svelte';
  import { places } from '../lib/places.svelte';
  import ConnectCard from '../start/ConnectCard.svelte';
  import DemoCard from '../start/DemoCard.svelte';
  import DemoTour from '../start/DemoTour.svelte';
  import SnippetCard from '../start/SnippetCard.svelte';
</script>

<div class="scroller">
  <div class="start vstack">
    <h1>Onceover is a job queue that shows why a job was deduplicated.</h1>
    {#if live.overview?.demo}<DemoTour demo={live.overview.demo} />{:else}<DemoCard />{/if}
    {#if live.overview}
      <div class={['ways', { both: places.allowed }]}>
        <SnippetCard overview={live.overview} />
        {#if places.allowed}<ConnectCard />{/if}
      </div>
    {/if}
  </div>
</div>

<style>
  .scroller {
    position: relative;
    flex: 1;
    min-width: 0;
    overflow: auto;
  }
  .start {
    gap: var(--s5);
    max-width: 1000px;
    margin: auto;
    padding: var(--s6) var(--s6) var(--s4);
  }
  h1 {
    font: 650 var(--t-2xl) var(--sans);
    letter-spacing: -0.022em;
  }
  .ways {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: inherit;
  }
  .both {
    grid-template-columns: minmax(0, 1fr) 312px;
  }
  @media (max-width: 1099px) {
    .start {
      padding-inline: var(--s5);
    }
  }
  @media (max-width: 799px) {
    .both {
      grid-template-columns: minmax(0, 1fr);
    }
  }
  @media (max-height: 820px) {
    .start {
      gap: var(--s4);
      padding-top: var(--s5);
    }
  }
</style>

<!-- @component Previews the SVG image of a run. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import { play } from './play.svelte';
  import { slideOf } from './slide';

  let { run }: { run: PlayRun } = $props();
</script>

<div class="preview">
  {#if play.hasResult}
    <img
      alt="The lanes and their results"
      data-testid="playground.share.image"
      src="data:image/svg+xml;charset=utf-8,{encodeURIComponent(slideOf(run, play.t))}"
    />
  {:else}
    <p class="t2">The image is available when a run has finished or is paused.</p>
  {/if}
</div>

<style>
  .preview {
    display: flex;
    align-items: center;
    justify-content: center;
    height: 320px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg2);
  }
  img {
    max-width: 100%;
    max-height: 100%;
  }
</style>

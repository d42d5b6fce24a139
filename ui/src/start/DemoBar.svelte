<!-- @component Says that the screens include the sample application's data, and removes it. -->
<script lang="ts">
  import type { DemoView } from '../bindings/DemoView';
  import Icon from '../components/Icon.svelte';
  import { perform } from '../lib/actions';
  import { hrefTo } from '../lib/links';
  import { live } from '../lib/live.svelte';
  import { route } from '../lib/route.svelte';

  let { demo }: { demo: DemoView } = $props();

  function remove(event: MouseEvent): void {
    // This button takes the place of Run demo, so it gets the second half of a double click.
    if (event.detail <= 1) void perform({ type: 'removeDemo' });
  }
</script>

<div class="hstack demo-bar" data-testid="demo.bar" data-running={demo.isRunning}>
  <Icon name={demo.isRunning ? 'live' : 'pause'} />
  <p class="grow" role="status">
    {#if demo.isRunning}<b>The demo is running.</b> Its producers and worker stop after three minutes.
    {:else}<b>The demo has stopped.</b> {demo.error ?? 'Its sample queues no longer have a worker.'}{/if}
  </p>
  {#if route.place.screen !== 'start'}<a href={hrefTo('start', {})}>What to try</a>{/if}
  {#if live.canAct}
    {#if !demo.isRunning}
      <button class="btn small" type="button" onclick={() => perform({ type: 'startDemo' })}>Run again</button>
    {/if}
    <button class="btn small" type="button" data-testid="demo.remove" onclick={remove}>Remove demo</button>
  {/if}
</div>

<style>
  .demo-bar {
    gap: var(--s3);
    padding: 6px var(--s3) 6px var(--s4);
    border-bottom: 1px solid var(--line);
    background: var(--sel);
  }
</style>

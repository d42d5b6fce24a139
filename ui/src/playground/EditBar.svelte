<!-- @component The sliders, and the buttons that take changes back. -->
<script lang="ts">
  import type { Scenario } from '../bindings/Scenario';
  import { play } from './play.svelte';
  import TimingSlider from './TimingSlider.svelte';

  let { scenario }: { scenario: Scenario } = $props();
</script>

<div class="edit-bar">
  <TimingSlider {scenario} timing="ttl" label="TTL" />
  <TimingSlider {scenario} timing="delay" label="Delay" />
  <TimingSlider {scenario} timing="runTime" label="Run time" />
  <div class="buttons">
    <button
      class="btn ghost small"
      type="button"
      title="Undo the last change (Z)"
      disabled={!play.history?.past.length}
      data-testid="playground.undo"
      onclick={() => play.undo()}
    >
      Undo
    </button>
    <button
      class="btn ghost small"
      type="button"
      title="Redo the change (Shift Z)"
      disabled={!play.history?.future.length}
      data-testid="playground.redo"
      onclick={() => play.redo()}
    >
      Redo
    </button>
    <button
      class="btn ghost small"
      type="button"
      title="Discard all changes to this scenario"
      disabled={!play.isChanged}
      data-testid="playground.restore"
      onclick={() => play.edit(play.original ?? scenario)}
    >
      Restore
    </button>
  </div>
</div>

<style>
  .edit-bar {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--s3);
    padding: 0 var(--s3) var(--s1) var(--s4);
  }
  .buttons {
    display: flex;
    margin-left: auto;
  }
</style>

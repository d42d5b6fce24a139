<!-- @component Loads a screen's code on first use, which keeps it out of the startup bundle. -->
<script lang="ts">
  import { untrack, type Component } from 'svelte';

  let { load }: { load: () => Promise<{ default: Component }> } = $props();
</script>

<!-- An await block that runs again remounts its screen, so only another loader may start one. -->
{#key load}
  {#await untrack(() => load()) then { default: Screen }}
    <Screen />
  {:catch}
    <div class="page" role="alert">
      <h1>Cannot load this screen</h1>
      <p class="t2 gap">Check that Onceover is still running, then reload.</p>
      <button class="btn gap" type="button" onclick={() => location.reload()}>Reload</button>
    </div>
  {/await}
{/key}

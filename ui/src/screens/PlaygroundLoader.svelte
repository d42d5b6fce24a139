<!-- @component Loads the playground on first use, which keeps it out of the startup bundle. -->
<script lang="ts">
  const screen = import('./Playground.svelte');
</script>

{#await screen then { default: Playground }}
  <Playground />
{:catch}
  <div class="page" role="alert">
    <h1>Cannot load the playground</h1>
    <p class="t2 gap">Check that Onceover is still running, then reload.</p>
    <button class="btn gap" type="button" onclick={() => location.reload()}>Reload</button>
  </div>
{/await}

<!-- @component The list of keys behind `?`. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import { SHORTCUTS } from '../lib/shortcuts';
  import { settings } from '../lib/settings.svelte';

  let { open = $bindable(false) }: { open?: boolean } = $props();
</script>

<Dialog.Root bind:open>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup shortcuts-dialog" data-testid="shortcuts">
      <Dialog.Title level={2} class="dialog-title">Keyboard shortcuts</Dialog.Title>
      <Dialog.Description class="t2">
        Single-key shortcuts are {settings.singleKeys ? 'on' : 'off'} (see Settings). They are ignored while you type in
        a field.
      </Dialog.Description>
      <div class="groups">
        {#each SHORTCUTS as group (group.where)}
          <section>
            <h3>{group.where}</h3>
            <dl>
              {#each group.keys as [keys, does] (keys)}
                <dt><kbd>{keys}</kbd></dt>
                <dd>{does}</dd>
              {/each}
            </dl>
          </section>
        {/each}
      </div>
      <div class="row-buttons end"><Dialog.Close class="btn">Close</Dialog.Close></div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  :global(.shortcuts-dialog) {
    position: fixed;
    top: 50%;
    left: 50%;
    width: min(960px, calc(100vw - 32px));
    max-height: calc(100vh - 32px);
    overflow: auto;
    padding: 16px;
    transform: translate(-50%, -50%);
  }
  :global(.dialog-title) {
    font-size: 15px;
    line-height: 20px;
    font-weight: 600;
  }
  .groups {
    columns: 260px;
    column-gap: 24px;
    margin-top: 8px;
  }
  section {
    break-inside: avoid;
    padding-bottom: 12px;
  }
  dl {
    display: grid;
    grid-template-columns: 108px 1fr;
    gap: 4px 8px;
    margin-top: 6px;
  }
  kbd {
    white-space: normal;
  }
</style>

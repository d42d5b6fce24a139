<!-- @component Shows the add of a BullMQ job as a program. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import { copyText } from '../lib/actions';
  import { remoteCode } from './remoteAdd.svelte';
</script>

<Dialog.Root bind:open={() => remoteCode.text !== null, () => (remoteCode.text = null)}>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup dialog" data-testid="code.dialog">
      <Dialog.Title level={2} class="dialog-title">Add as BullMQ code</Dialog.Title>
      <Dialog.Description class="t2">
        Running this program adds a job on the connected server. Secrets in the payload are not masked.
      </Dialog.Description>
      <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
      <pre tabindex="0" data-testid="code.text">{remoteCode.text}</pre>
      <div class="row-buttons end">
        <button class="btn primary" type="button" onclick={() => copyText(remoteCode.text ?? '', 'the code')}>
          Copy
        </button>
        <Dialog.Close class="btn">Close</Dialog.Close>
      </div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  pre {
    overflow: auto;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    padding: 8px 10px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
  }
</style>

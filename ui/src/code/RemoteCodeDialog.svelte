<!-- @component Shows the add of a BullMQ job as a program. -->
<script lang="ts">
  import Modal from '../controls/Modal.svelte';
  import { copyText } from '../lib/actions';
  import CodeBlock from './CodeBlock.svelte';
  import { remoteCode } from './remoteAdd.svelte';
</script>

<Modal
  bind:open={() => remoteCode.text !== null, () => (remoteCode.text = null)}
  title="Add as code"
  testid="code.dialog"
  width={720}
>
  <p class="t2">Running this program adds a job on the connected server. Secrets in the payload are not masked.</p>
  <CodeBlock text={remoteCode.text ?? ''} language="typescript" testid="code.text" />
  {#snippet footer()}
    <button class="btn primary" type="button" onclick={() => copyText(remoteCode.text ?? '', 'the code')}>
      Copy code
    </button>
  {/snippet}
</Modal>

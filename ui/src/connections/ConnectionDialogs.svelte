<!-- @component Loads the connection dialogs when one is opened. -->
<script lang="ts">
  import { connectionDialogs } from './dialog.svelte';
  import PasswordDialog from './PasswordDialog.svelte';
</script>

{#if connectionDialogs.editor}
  {#await import('./ConnectionEditor.svelte') then { default: ConnectionEditor }}
    <ConnectionEditor start={connectionDialogs.editor} />
  {/await}
{:else if connectionDialogs.passwordFor}
  <PasswordDialog address={connectionDialogs.passwordFor} />
{/if}

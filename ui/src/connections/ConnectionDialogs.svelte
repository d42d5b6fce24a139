<!-- @component Loads the connection dialogs when one is opened. -->
<script lang="ts">
  import { places } from '../lib/places.svelte';
  import { connectionDialogs } from './dialog.svelte';
</script>

<!-- A dialog that is requested during startup waits until the host has said whether connecting is allowed. -->
{#if connectionDialogs.editor && (places.allowed || places.loaded)}
  {#await import('./ConnectionEditor.svelte') then { default: ConnectionEditor }}
    <ConnectionEditor start={connectionDialogs.editor} />
  {/await}
{:else if connectionDialogs.passwordFor}
  {#await import('./PasswordDialog.svelte') then { default: PasswordDialog }}
    <PasswordDialog address={connectionDialogs.passwordFor} />
  {/await}
{/if}

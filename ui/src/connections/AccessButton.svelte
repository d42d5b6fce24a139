<!-- @component Shows in the header whether changes are allowed. A click allows them, or returns to read-only. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { span } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { lookOnly, mayChange, stillLeft } from '../lib/places.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { messageOf } from './open.svelte';

  const MINUTE_MS = 60_000;

  const connection = $derived(live.overview?.place);
  const isAllowed = $derived(connection?.mayChange ?? false);
  const timeLeft = $derived.by(() => {
    const ms = stillLeft(connection?.changeMsLeft);
    return ms === null ? '' : ` · ${span(Math.max(1, Math.ceil(ms / MINUTE_MS)) * MINUTE_MS)}`;
  });

  function toggle(): void {
    (isAllowed ? lookOnly() : mayChange()).catch((error: unknown) => toasts.error(messageOf(error)));
  }
</script>

{#if live.readOnly}
  <span class="badge tone-gray" title="Changes are disabled in read-only mode" data-testid="header.readOnly">
    <Icon name="lock" size={13} /> Read-only
  </span>
{:else if connection}
  <button
    class={['btn small', { tinted: isAllowed, 'tone-warn': isAllowed }]}
    type="button"
    title={isAllowed ? 'Switch back to read-only' : 'Allow changes…'}
    data-testid="header.changes"
    data-allowed={isAllowed ? 'yes' : 'no'}
    onclick={toggle}
  >
    <Icon name={isAllowed ? 'unlock' : 'lock'} />
    {isAllowed ? `Changes allowed${timeLeft}` : 'Read-only'}
  </button>
{/if}

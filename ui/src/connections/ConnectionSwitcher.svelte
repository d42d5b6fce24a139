<!-- @component Names the current connection in the header. Its menu switches to the local broker or a saved connection. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import CopyButton from '../components/CopyButton.svelte';
  import Icon from '../components/Icon.svelte';
  import type { Tone } from '../controls/tone';
  import { address } from '../lib/broker';
  import { visible } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { colorOf, goHome, here, placeOf, places, savedConnection } from '../lib/places.svelte';
  import ConnectionSummary from './ConnectionSummary.svelte';
  import { manageConnections, openConnectionDialog } from './dialog.svelte';
  import { ENVIRONMENTS } from './labels';
  import { cancelConnecting, connecting, connectTo } from './open.svelte';
  import { loadSaved } from './saved';

  const current = $derived(here());
  const next = $derived(connecting.address === current?.address ? null : placeOf(connecting.address ?? ''));
  const localTone = $derived<Tone>(live.home?.broker.state === 'listening' ? 'ok' : 'gray');

  /** Another tab may have changed the list. If it cannot be loaded, the last one stays. */
  function refresh(isOpen: boolean): void {
    if (isOpen) loadSaved().catch(() => null);
  }

  function switchToLocal(): void {
    cancelConnecting();
    if (current) goHome();
  }
</script>

{#snippet title()}
  <svg class="logo" width="22" height="22" viewBox="0 0 32 32" fill="none" stroke-width="4" aria-hidden="true">
    <rect width="32" height="32" rx="7" fill="#151b21" />
    <circle cx="16" cy="16" r="9" stroke="#2c3742" />
    <path d="M16 7a9 9 0 1 1-9 9" stroke="#62bdf4" stroke-linecap="round" />
  </svg>
  {#if current}
    <b class="cut" title={visible(current.address)} data-testid="header.place">{visible(current.name)}</b>
    <span class="badge solid tone-{colorOf(current)}" data-testid="header.environment">
      {ENVIRONMENTS[current.environment].label}
    </span>
  {:else}
    <b>Local broker</b>
    <span class="mono t3 cut" data-testid="header.address">{address(live.overview)}</span>
  {/if}
{/snippet}

{#snippet mark(isCurrent: boolean)}
  {#if isCurrent}<Icon name="check" /><span class="sr">(current)</span>{/if}
{/snippet}

{#if places.allowed}
  <DropdownMenu.Root onOpenChange={refresh}>
    <DropdownMenu.Trigger class="btn ghost switcher-button" title="Switch connection" data-testid="header.places">
      {@render title()}<span class="t3"><Icon name="down" /></span>
    </DropdownMenu.Trigger>
    <DropdownMenu.Portal>
      <DropdownMenu.Content class="popup menu switcher-menu" align="start" sideOffset={4} loop data-testid="places">
        <DropdownMenu.Item
          class="menu-item {current ? '' : 'current'}"
          data-testid="places.home"
          onSelect={switchToLocal}
        >
          <ConnectionSummary tone={localTone} name="Local broker" details="Onceover · {address(live.home)}" />
          {@render mark(!current)}
        </DropdownMenu.Item>
        <DropdownMenu.Separator class="menu-line" />
        {#if places.saved.length > 0}
          <DropdownMenu.Group>
            <DropdownMenu.GroupHeading class="menu-note">Connections</DropdownMenu.GroupHeading>
            {#each places.saved as saved (saved.id)}
              {const isCurrent = $derived(saved.address === current?.address)}
              <DropdownMenu.Item
                class="menu-item {isCurrent ? 'current' : ''}"
                data-testid="places.recent"
                data-address={saved.address}
                data-name={saved.name}
                onSelect={() => (isCurrent && !live.closed ? cancelConnecting() : void connectTo(saved.address))}
              >
                <ConnectionSummary tone={colorOf(saved)} name={saved.name} details="{saved.label} · {saved.location}" />
                <span class="sr">{ENVIRONMENTS[saved.environment].label}</span>
                {@render mark(isCurrent)}
              </DropdownMenu.Item>
            {/each}
          </DropdownMenu.Group>
          <DropdownMenu.Separator class="menu-line" />
        {/if}
        {#if current && !savedConnection(current.address)}
          <DropdownMenu.Item
            class="menu-item"
            data-testid="places.save"
            onSelect={() => openConnectionDialog(current.address)}
          >
            <Icon name="database" /> Save this connection…
          </DropdownMenu.Item>
        {/if}
        <DropdownMenu.Item class="menu-item" data-testid="places.other" onSelect={() => openConnectionDialog()}>
          <Icon name="plus" /> Connect to a server… <kbd>Ctrl O</kbd>
        </DropdownMenu.Item>
        {#if places.saved.length > 0}
          <DropdownMenu.Item class="menu-item" data-testid="places.manage" onSelect={() => manageConnections()}>
            <Icon name="settings" /> Manage connections…
          </DropdownMenu.Item>
        {/if}
      </DropdownMenu.Content>
    </DropdownMenu.Portal>
  </DropdownMenu.Root>
{:else}
  <span class="switcher hstack">{@render title()}</span>
{/if}
{#if !current}<CopyButton text={address(live.overview)} what="the address" testid="header.copy" />{/if}
{#if next}
  <span class="sub cut" role="status" data-testid="header.connecting">Connecting to {visible(next.name)}…</span>
{/if}

<style>
  :global(.switcher-button.btn.ghost),
  .switcher {
    gap: var(--s2);
    min-width: 0;
    max-width: 420px;
    min-height: 32px;
    padding: 0 6px;
    color: var(--text);
    white-space: nowrap;
  }
  .logo {
    flex: none;
  }
  .mono {
    font-weight: 400;
  }
  :global(.switcher-menu) {
    width: min(320px, 100vw - 16px);
  }
  :global(.switcher-menu .current:not([data-highlighted])) {
    background: var(--sel);
  }
</style>

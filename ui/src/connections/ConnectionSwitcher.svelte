<!-- @component Where the window looks, as the first thing in the header. Its menu leads to other places and back to the own broker. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import { address, brokerWord } from '../lib/broker';
  import { live } from '../lib/live.svelte';
  import { goHome, here, places, visit } from '../lib/places.svelte';
  import { goAt } from '../lib/route.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Icon from '../components/Icon.svelte';
  import PlaceTag from '../components/PlaceTag.svelte';

  const place = $derived(here());
  const word = $derived(brokerWord(live.overview));
  const others = $derived(places.recent.filter((one) => one.address !== place?.address));
</script>

{#snippet where()}
  {#if place}<PlaceTag {place} /><code class="cut" data-testid="header.place">{place.address}</code>
  {:else}
    <b>Broker</b>
    <span class="dot" style:background="var(--{live.connected ? word.color : 'rejected'})" title={word.text}></span>
    <code class="cut" data-testid="header.address">{address(live.overview)}</code>
  {/if}
{/snippet}

{#if places.allowed}
  <DropdownMenu.Root>
    <DropdownMenu.Trigger class="place-button" title="Switch connection" data-testid="header.places">
      {@render where()}<Icon name="down" size={13} />
    </DropdownMenu.Trigger>
    <DropdownMenu.Portal>
      <DropdownMenu.Content class="popup menu place-menu" align="start" sideOffset={4} loop data-testid="places">
        <DropdownMenu.Item class="menu-item" data-testid="places.home" onSelect={() => place && goHome()}>
          <span class="dot" style:background="var(--{brokerWord(live.home).color})"></span>
          <b>Local broker</b><code class="t2 right">{address(live.home)}</code>
        </DropdownMenu.Item>
        <div class="menu-line"></div>
        {#each others as other (other.address)}
          <DropdownMenu.Item
            class="menu-item"
            data-testid="places.recent"
            data-address={other.address}
            onSelect={() => void visit(other.address)}
          >
            <PlaceTag place={other} /><code class="t2 right cut">{other.address}</code>
          </DropdownMenu.Item>
        {/each}
        {#if others.length > 0}<div class="menu-line"></div>{/if}
        <DropdownMenu.Item class="menu-item" data-testid="places.other" onSelect={() => goAt('', 'connect')}>
          <Icon name="place" /> Connect to a server… <kbd class="t3">Ctrl O</kbd>
        </DropdownMenu.Item>
      </DropdownMenu.Content>
    </DropdownMenu.Portal>
  </DropdownMenu.Root>
{:else}{@render where()}{/if}
{#if !place}<CopyButton text={address(live.overview)} what="the address" testid="header.copy" />{/if}

<style>
  .dot {
    flex: none;
    width: 9px;
    height: 9px;
    border-radius: 50%;
  }
  :global(.place-button) {
    display: inline-flex;
    align-items: center;
    gap: 8px;
    min-width: 0;
    min-height: 28px;
    margin-left: -8px;
    padding: 0 8px;
    border: 1px solid transparent;
    border-radius: 6px;
    background: none;
    white-space: nowrap;
    cursor: pointer;
  }
  :global(.place-button:hover),
  :global(.place-button[data-state='open']) {
    border-color: var(--ctl);
    background: var(--bg2);
  }
  :global(.place-menu) {
    width: min(430px, calc(100vw - 16px));
  }
  .right {
    margin-left: auto;
    padding-left: 16px;
  }
</style>

<!-- @component Recent notifications: every toast, also those that have gone, behind a bell in the footer. -->
<script lang="ts">
  import { Popover } from 'bits-ui';
  import { clock } from '../lib/format';
  import { settings } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import Icon from './Icon.svelte';
  import Sentence from './Sentence.svelte';

  const at = (time: number) => clock(time, Date.now(), settings.times === 'utc', false);
</script>

<Popover.Root>
  <Popover.Trigger
    class="btn bare"
    aria-label="Recent notifications"
    title="Recent notifications"
    data-testid="footer.bell"
  >
    <Icon name="bell" />
  </Popover.Trigger>
  <Popover.Portal>
    <Popover.Content
      class="popup past-toasts"
      side="top"
      align="end"
      sideOffset={6}
      collisionPadding={8}
      data-testid="past"
    >
      <h2>Recent notifications</h2>
      {#if toasts.past.length === 0}<p class="t2">No notifications yet.</p>{/if}
      <ul>
        {#each toasts.past as one (one.id)}
          <li data-testid="past.item" data-kind={one.kind}>
            <span class="t3 num">{at(one.at)}</span>
            <span class={one.kind === 'error' ? 'bad' : 'good'}
              ><Icon name={one.kind === 'error' ? 'warn' : 'check'} size={13} /></span
            >
            <span
              ><Sentence text={one.text} />{#if one.count > 1}<span class="t3 num">&nbsp;×{one.count}</span>{/if}</span
            >
          </li>
        {/each}
      </ul>
    </Popover.Content>
  </Popover.Portal>
</Popover.Root>

<style>
  :global(.past-toasts) {
    width: min(440px, calc(100vw - 16px));
    max-height: min(420px, calc(100vh - 80px));
    padding: 12px;
    overflow: auto;
  }
  li {
    display: grid;
    grid-template-columns: auto auto 1fr;
    gap: 8px;
    padding: 5px 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  p {
    margin-top: 6px;
  }
</style>

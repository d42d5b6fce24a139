<!-- @component The toasts, at the lower left, away from the drawer. One under the pointer or with the focus does not go away. -->
<script lang="ts">
  import { route } from '../lib/route.svelte';
  import { nameOf, placeOf } from '../lib/places.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import Sentence from './Sentence.svelte';
  import Icon from './Icon.svelte';

  const ICONS = { done: 'check', error: 'warn', running: 'info' } as const;
</script>

<div class="toasts" data-testid="toasts">
  {#each toasts.dialogs.length > 0 ? [] : toasts.list as toast (toast.id)}
    <!-- svelte-ignore a11y_no_noninteractive_element_interactions (holding it open is all the pointer does here) -->
    <div
      class="popup toast {toast.kind}"
      role={toast.kind === 'error' ? 'alert' : 'status'}
      data-testid="toast"
      data-kind={toast.kind}
      onpointerenter={() => (toasts.held = toast.id)}
      onpointerleave={() => (toasts.held = null)}
      onfocusin={() => (toasts.held = toast.id)}
      onfocusout={() => (toasts.held = null)}
    >
      <span class="mark"><Icon name={ICONS[toast.kind]} /></span>
      <span class="text">
        {#if toast.target !== undefined && toast.target !== (route.place.at ?? '')}
          {const connection = $derived(placeOf(toast.target))}
          <b data-testid="toast.target">{connection ? nameOf(connection) : 'Local broker'}:</b>
        {/if}
        <Sentence text={toast.text} />{#if toast.count > 1}<span class="t3 num">&nbsp;×{toast.count}</span>{/if}
      </span>
      {#if toast.offer}
        <button class="btn" type="button" data-testid="toast.offer" onclick={() => toasts.take(toast.id)}>
          {toast.offer.label}
          {#if toast.undo}<span class="num left" aria-hidden="true">{Math.ceil(toast.leftMs / 1000)}</span>{/if}
        </button>
      {/if}
      <button
        class="btn bare"
        type="button"
        aria-label="Close"
        data-testid="toast.close"
        onclick={() => toasts.close(toast.id)}
      >
        <Icon name="close" />
      </button>
    </div>
  {/each}
</div>

<style>
  .toasts {
    position: fixed;
    bottom: calc(42px + var(--bulk-bar-height, 0px));
    left: 188px;
    /* Below menus, panels and the palette. */
    z-index: 39;
    display: flex;
    flex-direction: column;
    gap: 8px;
    width: 392px;
  }
  @media (max-width: 1099px) {
    .toasts {
      left: 64px;
    }
  }
  .toasts:empty {
    display: none;
  }
  .toast {
    display: flex;
    align-items: flex-start;
    gap: 8px;
    padding: 8px;
    padding-left: var(--s3);
    background: var(--raised);
  }
  .mark {
    padding-top: 4px;
    color: var(--ok);
  }
  .error .mark {
    color: var(--danger);
  }
  .running .mark {
    color: var(--text2);
  }
  .text {
    flex: 1;
    min-width: 0;
    /* A long list of IDs must not push the buttons off the screen. */
    max-height: 45vh;
    overflow-y: auto;
    padding: 4px 0;
    overflow-wrap: anywhere;
  }
  .left {
    min-width: 1.2em;
    text-align: right;
    color: var(--text3);
  }
</style>

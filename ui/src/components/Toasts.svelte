<!-- @component The toasts, at the lower left of the screen: drawer and composer are at the right. One under the pointer or with the focus does not go away. -->
<script lang="ts">
  import { composer } from '../lib/composer.svelte';
  import { route } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import Sentence from './Sentence.svelte';
  import Icon from './Icon.svelte';

  /** Widths of the navigation and of the composer's sheet, in px. */
  const [NAV, NAV_FOLDED, SHEET] = [168, 44, 640];
  const left = $derived(composer.open ? 0 : settings.navCollapsed ? NAV_FOLDED : NAV);
  const right = $derived(composer.open ? SHEET : 0);
</script>

<div class="toasts" style:left="{left + 12}px" style:--room="calc(100vw - {left + right + 24}px)" data-testid="toasts">
  {#each toasts.list as toast (toast.id)}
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
      <span class="mark"><Icon name={toast.kind === 'error' ? 'warn' : 'check'} /></span>
      <span class="text">
        {#if toast.target !== undefined && toast.target !== (route.place.at ?? '')}
          <b data-testid="toast.target">{toast.target || 'Local broker'}:</b>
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
    bottom: 38px;
    z-index: 50;
    display: flex;
    flex-direction: column;
    gap: 8px;
    width: min(392px, max(240px, var(--room)));
  }
  .toasts:empty {
    display: none;
  }
  .toast {
    display: flex;
    align-items: flex-start;
    gap: 8px;
    padding: 8px;
    border-color: var(--ctl);
  }
  .mark {
    padding-top: 3px;
    color: var(--created);
  }
  .error .mark {
    color: var(--rejected);
  }
  .text {
    flex: 1;
    min-width: 0;
    padding: 4px 0;
    overflow-wrap: anywhere;
  }
  .left {
    min-width: 1.2em;
    text-align: right;
    color: var(--text3);
  }
</style>

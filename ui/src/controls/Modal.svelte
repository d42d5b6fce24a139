<!-- @component A modal dialog with a title bar, a body that scrolls, and a footer for its buttons. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import type { Snippet } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import { recoverFocus } from '../lib/listFocus';
  import { toasts } from '../lib/toasts.svelte';
  import DialogStatus from './DialogStatus.svelte';

  interface Props {
    open: boolean;
    title: string | Snippet;
    testid: string;
    /** In pixels. */
    width?: number;
    /** In pixels, and at most the window's height. By default the dialog fits its content, so its buttons move with it. */
    height?: number | undefined;
    /** Sets the initial focus. By default, it goes to the first control in the body or the footer. */
    focus?: () => void;
    /** Called when the user dismisses the dialog. */
    onclose?: () => void;
    /** Whether closing the dialog would discard what the user has typed. `Esc` and a click outside then warn first. */
    hasEdits?: boolean;
    children: Snippet;
    footer?: Snippet;
  }
  let {
    open = $bindable(),
    title,
    testid,
    width = 480,
    height,
    focus,
    onclose,
    hasEdits,
    children,
    footer,
  }: Props = $props();

  let hasWarned = $state(false);
  $effect(() => {
    if (!open || !hasEdits) hasWarned = false;
  });

  function protectEdits(event: Event): void {
    if (!hasEdits || hasWarned) return;
    event.preventDefault();
    hasWarned = true;
  }

  /** The first click or key press may have opened or changed the dialog, so its repetition confirms nothing that the user has read. */
  function ignoreRepetition(event: MouseEvent | KeyboardEvent): void {
    if (!('key' in event ? event.repeat && event.key === 'Enter' : event.detail > 1)) return;
    event.preventDefault();
    event.stopPropagation();
  }

  /** The number of the latest click in its series, and whether the dialog was open at the first. */
  let [clicks, wasOpen] = [0, false];

  /** Ignores the second half of a double click that opened the dialog, whatever is now under the pointer. */
  function ignoreOpeningClicks(event: MouseEvent): void {
    if (event.type === 'mousedown') clicks = event.detail;
    if (event.type === 'mousedown' && clicks <= 1) wasOpen = open;
    else if (open && !wasOpen) ignoreRepetition(event);
  }

  /** Keeps the dialog open after a double click, or to warn about edits. */
  function keepOpen(event: PointerEvent): void {
    if (clicks > 1) event.preventDefault();
    else protectEdits(event);
  }

  /** A footer button tries again or cancels, so the last error no longer applies. */
  function clickFooter(event: MouseEvent): void {
    ignoreRepetition(event);
    const isOnButton = event.target instanceof Element && event.target.closest('button:not([aria-disabled="true"])');
    if (isOnButton && !event.defaultPrevented) toasts.dismissDialogError();
  }

  function dismissed(): void {
    toasts.dismissDialogError();
    onclose?.();
  }

  function leave(): void {
    open = false;
    dismissed();
  }
</script>

<svelte:window onmousedowncapture={ignoreOpeningClicks} onclickcapture={ignoreOpeningClicks} />

<Dialog.Root bind:open onOpenChange={(isOpen) => isOpen || dismissed()}>
  <!-- Mounted on opening, so that the dialog that was opened last is on top. -->
  {#if open}
    <Dialog.Portal>
      <Dialog.Overlay class="overlay" />
      <!-- The overlay blocks the page. The library's own lock outlives a dialog that is removed in the update that created it. -->
      <Dialog.Content
        preventScroll={false}
        class="popup modal-box"
        style="width: min({width}px, 100vw - 32px); height: {height ? `${height}px` : 'auto'}"
        data-testid={testid}
        onInteractOutside={keepOpen}
        onEscapeKeydown={protectEdits}
        onCloseAutoFocus={() => setTimeout(() => void recoverFocus())}
        onOpenAutoFocus={(event) => {
          if (!focus) return;
          event.preventDefault();
          focus();
        }}
      >
        <Dialog.Title level={2} class="modal-title text-lg">
          {#if typeof title === 'string'}{title}{:else}{@render title()}{/if}
        </Dialog.Title>
        <div class={['body vstack', { stretched: height }]}>{@render children()}</div>
        {#if hasWarned}
          <p class="warn edits" role="alert" data-testid="{testid}.edits">Press Esc to discard your changes.</p>
        {/if}
        <DialogStatus {testid} onleave={leave} />
        {#if footer}
          <!-- svelte-ignore a11y_no_static_element_interactions (it only filters the events of its buttons) -->
          <div class="footer hstack" onclickcapture={clickFooter} onkeydowncapture={ignoreRepetition}>
            {@render footer()}
          </div>
        {/if}
        <Dialog.Close class="btn ghost icon modal-close" aria-label="Close" data-testid="{testid}.close">
          <Icon name="close" size={16} />
        </Dialog.Close>
      </Dialog.Content>
    </Dialog.Portal>
  {/if}
</Dialog.Root>

<style>
  :global(.modal-box) {
    position: fixed;
    top: 50%;
    left: 50%;
    display: flex;
    flex-direction: column;
    max-height: calc(100vh - 32px);
    overflow: hidden;
    overflow-wrap: anywhere;
    transform: translate(-50%, -50%);
  }
  :global(.modal-title) {
    flex: none;
    padding: 13px 48px 12px var(--s4);
    border-bottom: 1px solid var(--line);
  }
  :global(.modal-close) {
    position: absolute;
    top: 10px;
    right: var(--s3);
  }
  .edits {
    padding: 0 var(--s4) var(--s2);
  }
  .body {
    gap: var(--s3);
    min-height: 0;
    padding: var(--s4);
    overflow: auto;
  }
  /* Spare height goes between the body's parts, so that the last part stays above the footer. */
  .stretched {
    flex-grow: 1;
    align-content: space-between;
  }
  .footer {
    flex: none;
    justify-content: flex-end;
    padding: 10px var(--s4);
    border-top: 1px solid var(--line);
    background: var(--bg2);
  }
</style>

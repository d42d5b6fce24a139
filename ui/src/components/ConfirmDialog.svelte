<!-- @component A question that stands over everything: for many rows, or for what cannot be taken back. The focus starts on
  Cancel, or with `ready` on the verb. With `typed`, that text must be typed before the verb can be pressed. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import type { Snippet } from 'svelte';
  import { runConfirmed, type Perform } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { live } from '../lib/live.svelte';
  import { isLookingOnly } from '../lib/places.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import AllowNote from './AllowNote.svelte';
  import OnTarget from './OnTarget.svelte';

  interface Props {
    open: boolean;
    title: string;
    /** Text on the button that does it: verb and count. */
    verb: string;
    testid: string;
    /** What must be typed first. */
    typed?: string;
    /** Whether the verb destroys something. */
    danger?: boolean;
    /** Whether Enter takes the verb at once: a single key asked, and nothing is lost by it. */
    ready?: boolean;
    /** Whether the question is about the permission itself. */
    permission?: boolean;
    /** Why the verb cannot be pressed. */
    off?: string | null;
    /** Sends the request through `send`, which is bound to the server that the title names. */
    run: (send: Perform) => Promise<unknown>;
    children: Snippet;
  }
  let {
    open = $bindable(),
    title,
    verb,
    testid,
    typed,
    danger = true,
    ready = false,
    permission = false,
    off = null,
    run,
    children,
  }: Props = $props();

  /** Fixed for the life of the component, which ends when the UI switches to another connection. */
  const target = currentTarget();
  let cancel = $state<HTMLElement>();
  let confirm = $state<HTMLElement>();
  let text = $state('');
  let busy = $state(false);
  const allows = $derived(!permission && isLookingOnly());
  const blocked = $derived(
    !live.canAct
      ? 'Not connected to the broker.'
      : (off ?? (typed !== undefined && text !== typed ? `Type ${typed} to confirm.` : null)),
  );

  async function go() {
    if (blocked !== null || busy) return;
    busy = true;
    await runConfirmed(target, run, allows);
    busy = false;
    open = false;
  }
</script>

<Dialog.Root bind:open onOpenChange={() => (text = '')}>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content
      class="popup confirm-dialog"
      data-testid={testid}
      onOpenAutoFocus={(event) => {
        event.preventDefault();
        if (ready) beginAt(confirm);
        else cancel?.focus();
      }}
    >
      <Dialog.Title level={2} class="dialog-title"
        >{title}{#if !permission}<OnTarget {target} />{/if}</Dialog.Title
      >
      <Dialog.Description>
        {#snippet child({ props })}<div {...props} class="text">
            {@render children()}
            {#if !permission}<AllowNote />{/if}
          </div>{/snippet}
      </Dialog.Description>
      <form
        onsubmit={(event) => {
          event.preventDefault();
          void go();
        }}
      >
        {#if typed !== undefined}
          <label>
            <span>Type <code>{typed}</code> to confirm</span>
            <input
              class="field mono"
              autocomplete="off"
              spellcheck="false"
              data-testid="{testid}.typed"
              bind:value={text}
            />
          </label>
        {/if}
        <div class="row-buttons end">
          <button
            class="btn"
            type="button"
            data-testid="{testid}.cancel"
            bind:this={cancel}
            onclick={() => (open = false)}>Cancel</button
          >
          <button
            class="btn {danger ? 'danger' : 'primary'}"
            aria-disabled={blocked !== null || busy}
            aria-busy={busy}
            title={blocked ?? undefined}
            bind:this={confirm}
            data-testid="{testid}.confirm"
            >{allows ? `Allow changes and ${verb[0]?.toLowerCase()}${verb.slice(1)}` : verb}</button
          >
        </div>
      </form>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  :global(.confirm-dialog) {
    position: fixed;
    top: 50%;
    left: 50%;
    display: flex;
    flex-direction: column;
    width: min(520px, calc(100vw - 32px));
    max-height: calc(100vh - 32px);
    padding: 16px;
    overflow-wrap: anywhere;
    transform: translate(-50%, -50%);
  }
  .text {
    min-height: 0;
    margin: 8px 0 12px;
    overflow: auto;
    color: var(--text2);
  }
  label {
    display: block;
    margin-bottom: 12px;
  }
  .field {
    width: 100%;
    margin-top: 4px;
  }
</style>

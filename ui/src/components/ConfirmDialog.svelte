<!-- @component A question that stands over everything: for many rows, or for what cannot be taken back. The focus starts on
  Cancel, or with `ready` on the verb. With `typed`, that text must be typed before the verb can be pressed. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Modal from '../controls/Modal.svelte';
  import { runConfirmed, type Perform } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { live } from '../lib/live.svelte';
  import { isLookingOnly } from '../lib/places.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import { RunningChange } from '../lib/runningChange.svelte';
  import AllowNote from './AllowNote.svelte';
  import ConnectionLabel from './ConnectionLabel.svelte';
  import OnTarget from './OnTarget.svelte';

  interface Props {
    open: boolean;
    title: string;
    /** Text on the button that does it: verb and count. */
    verb: string;
    testid: string;
    /** The test ID of the dialog itself, if `testid` is also that of the button that opens it. */
    boxTestid?: string;
    /** What must be typed first. */
    typed?: string;
    /** Whether the verb destroys something. */
    danger?: boolean;
    /** Whether Enter takes the verb at once: a single key asked, and nothing is lost by it. */
    ready?: boolean;
    /** Whether the question is about the permission itself. */
    permission?: boolean;
    /** Whether only this computer is changed, and not the connected server. */
    isLocal?: boolean;
    /** Whether `run` closes the dialog, so that it can also leave it open. */
    closesItself?: boolean;
    /** Why the verb cannot be pressed. */
    off?: string | null;
    /** Sends the request through `send`, which is bound to the server that the title names. */
    run: (send: Perform) => Promise<unknown>;
    /** Loads a new preview. A plan can be sent only once, so this replaces the verb after an error. */
    refresh?: () => unknown;
    children: Snippet;
  }
  let {
    open = $bindable(),
    title: heading,
    verb,
    testid,
    boxTestid = testid,
    typed,
    danger = true,
    ready = false,
    isLocal = false,
    permission = isLocal,
    closesItself = false,
    off = null,
    run,
    refresh,
    children,
  }: Props = $props();

  /** Fixed for the life of the component, which ends when the UI switches to another connection. */
  const target = currentTarget();
  const form = $props.id();
  const LATE_MS = 700;
  let cancel = $state<HTMLElement>();
  let confirm = $state<HTMLElement>();
  let text = $state('');
  let busy = $state(false);
  /** Whether the response is so late that the user may try to cancel the request. */
  let isLate = $state(false);
  let hasFailed = $state(false);
  /** The change that this dialog follows. */
  let running = $state.raw<RunningChange>();
  /** Counts how often the dialog has opened or closed, so that a late result leaves the next dialog alone. */
  let toggles = 0;
  const isOpen = $derived(open);
  const needsRefresh = $derived(hasFailed && refresh !== undefined);
  const allows = $derived(!permission && isLookingOnly());
  const blocked = $derived(
    !live.canAct
      ? 'Not connected to the broker.'
      : (off ?? (typed !== undefined && text !== typed ? `Type ${typed} to confirm.` : null)),
  );

  $effect(() => {
    void isOpen;
    hasFailed = isLate = false;
    text = '';
    return () => (toggles += 1);
  });

  function runWithProgress(send: Perform, isClosed: () => boolean): Promise<unknown> {
    return run(async (request, silent) => {
      const change = request.plan ? new RunningChange(heading, request.plan, target, isClosed) : undefined;
      running = change;
      const result = await send(request, silent);
      change?.end();
      running = undefined;
      // The preview is outdated.
      if (result?.code === 'stopped' && !isClosed()) open = false;
      return result;
    });
  }

  async function go() {
    if (blocked !== null || busy || needsRefresh) return;
    const before = toggles;
    busy = true;
    const timer = setTimeout(() => (isLate = toggles === before), LATE_MS);
    const succeeded = await runConfirmed(target, (send) => runWithProgress(send, () => toggles !== before), allows);
    clearTimeout(timer);
    busy = isLate = false;
    if (toggles !== before) return;
    hasFailed = !succeeded;
    if (needsRefresh) cancel?.focus();
    if (succeeded && !closesItself) open = false;
  }

  async function previewAgain() {
    cancel?.focus();
    await refresh?.();
    hasFailed = false;
  }

  /** `Ctrl+Enter` sends the **Add job** dialog, so it must not cancel this one. It never confirms a dangerous action. */
  function keydown(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (!danger) void go();
  }
</script>

<Modal bind:open testid={boxTestid} width={520} focus={() => (ready ? beginAt(confirm) : cancel?.focus())}>
  {#snippet title()}{heading}{#if !permission}<span class="sr"><OnTarget {target} /></span>{/if}{/snippet}
  <div class="t2">
    {@render children()}
    {#if !permission}<AllowNote />{/if}
    {#if !live.connected}<p class="warn" role="status">The server is not connected.</p>{/if}
    {#if isLate}<p class="warn gap" role="status">
        Waiting for the server. Closing this dialog does not cancel the change.
        {#if running}<br />{running.status}&nbsp;{/if}
      </p>{/if}
  </div>
  <form
    id={form}
    hidden={typed === undefined}
    onsubmit={(event) => {
      event.preventDefault();
      void go();
    }}
  >
    {#if typed !== undefined}
      <label class="vstack">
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
  </form>
  {#snippet footer()}
    {#if !isLocal}<ConnectionLabel {target} />{/if}
    {#if isLate && running}
      <button
        class="btn"
        type="button"
        data-testid="{testid}.stop"
        aria-disabled={running.isStopping}
        onclick={() => running?.stop()}
      >
        Stop
      </button>
    {/if}
    <button
      class="btn ghost"
      type="button"
      data-testid="{testid}.cancel"
      bind:this={cancel}
      onkeydown={keydown}
      onclick={() => (open = false)}
    >
      {isLate ? 'Close' : 'Cancel'}
    </button>
    {#if needsRefresh}
      <button class="btn primary" type="button" data-testid="{testid}.refresh" onclick={previewAgain}>
        Refresh preview
      </button>
    {:else}
      <button
        class={['btn primary', { danger }]}
        {form}
        aria-disabled={blocked !== null || busy}
        aria-busy={busy}
        title={blocked ?? undefined}
        bind:this={confirm}
        data-testid="{testid}.confirm"
      >
        {allows ? `Allow changes and ${verb[0]?.toLowerCase()}${verb.slice(1)}` : verb}
      </button>
    {/if}
  {/snippet}
</Modal>

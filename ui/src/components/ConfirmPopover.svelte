<!-- @component A question at the button that asks it. The focus starts on the verb, or on Cancel when it could do harm. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { runConfirmed, type Perform } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { live } from '../lib/live.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import AllowNote from './AllowNote.svelte';
  import OnTarget from './OnTarget.svelte';
  import PopoverFrame from './PopoverFrame.svelte';

  interface Props {
    /** Text on the button that opens it. */
    label: string;
    title: string;
    /** Text on the button that does it. */
    verb: string;
    /** Whether it does harm to something that runs. */
    risky?: boolean;
    /** Whether it destroys something. */
    danger?: boolean;
    can?: ActionStatus | undefined;
    testid: string;
    open?: boolean;
    /** Sends the request through `send`, which is bound to the server that the title names. */
    run: (send: Perform) => Promise<unknown>;
    children: Snippet;
  }
  let {
    label,
    title,
    verb,
    risky = false,
    danger = true,
    can,
    testid,
    open = $bindable(false),
    run,
    children,
  }: Props = $props();

  /** Fixed for the life of the component, which ends when the UI switches to another connection. */
  const target = currentTarget();
  let cancel = $state<HTMLElement>();
  let confirm = $state<HTMLElement>();
  let trigger = $state<HTMLElement | null>(null);
  let busy = $state(false);
  const allowed = $derived(live.canAct && (can?.allowed ?? true));
  const reason = $derived(live.canAct ? (can?.reason ?? undefined) : 'Not connected to the broker.');

  // What was done is often not possible a second time: a button that is switched off would lose the focus.
  $effect.pre(() => {
    if (!allowed && trigger && document.activeElement === trigger) trigger.closest<HTMLElement>('.drawer')?.focus();
  });

  async function go() {
    busy = true;
    await runConfirmed(target, run);
    busy = false;
    open = false;
  }
</script>

<PopoverFrame
  {label}
  hint={allowed ? undefined : reason}
  {allowed}
  {danger}
  {testid}
  bind:open
  bind:trigger
  focus={() => beginAt(risky || can?.allowed === false ? cancel : confirm)}
>
  <h2>{title}<OnTarget {target} /></h2>
  <div class="text">
    <!-- A menu item or a shortcut can open the question although its button is disabled. -->
    {#if can && !can.allowed && !busy}<p class="warn" data-testid="{testid}.refusal">{can.reason}</p>
    {:else}{@render children()}<AllowNote />{/if}
  </div>
  <div class="row-buttons end">
    <button
      class="btn ghost"
      type="button"
      data-testid="{testid}.cancel"
      bind:this={cancel}
      onclick={() => (open = false)}
    >
      Cancel
    </button>
    <button
      class="btn primary"
      class:danger
      type="button"
      data-testid="{testid}.confirm"
      disabled={busy || can?.allowed === false}
      bind:this={confirm}
      onclick={go}
    >
      {verb}
    </button>
  </div>
</PopoverFrame>

<style>
  .text {
    margin: 6px 0 12px;
    color: var(--text2);
    overflow-wrap: anywhere;
  }
</style>

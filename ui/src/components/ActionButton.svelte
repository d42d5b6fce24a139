<!-- @component A button for an action the broker may allow. When it does not, the button stays and says why. While the action
  runs it cannot be pressed again. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { live } from '../lib/live.svelte';

  interface Props {
    /** What the broker says; absent for an action that is always possible. */
    can?: ActionStatus | undefined;
    testid: string;
    kind?: 'primary' | 'danger' | undefined;
    title?: string;
    run: () => Promise<unknown>;
    /** The button itself, for who gives it the focus. */
    button?: HTMLElement | undefined;
    children: Snippet;
  }
  let { can, testid, kind, title, run, button = $bindable(), children }: Props = $props();

  let busy = $state(false);
  const reason = $derived.by(() => {
    if (!live.canAct) return 'Not connected to the broker.';
    return can && !can.allowed ? (can.reason ?? 'This action is not available right now.') : null;
  });

  async function press() {
    if (busy || reason !== null) return;
    busy = true;
    try {
      await run();
    } finally {
      busy = false;
    }
  }
</script>

{#if !live.readOnly}
  <button
    type="button"
    class="btn {kind ?? ''}"
    aria-disabled={reason !== null || busy}
    aria-busy={busy}
    title={reason ?? title}
    data-testid={testid}
    bind:this={button}
    onclick={press}
  >
    {@render children()}
  </button>
{/if}

<!-- @component Confirms an action on the job or key in a drawer. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import type { Perform } from '../lib/actions';
  import ConfirmDialog from './ConfirmDialog.svelte';
  import Sentence from './Sentence.svelte';

  interface Props {
    open: boolean;
    title: string;
    verb: string;
    /** The test ID of the action. The dialog's is `<testid>.dialog`. */
    testid: string;
    danger?: boolean;
    /** Starts with the focus on Cancel, because the action can affect a running job. */
    risky?: boolean;
    can?: ActionStatus | undefined;
    run: (send: Perform) => Promise<unknown>;
    onclose: () => void;
    children: Snippet;
  }
  let { open, title, verb, testid, danger = false, risky = false, can, run, onclose, children }: Props = $props();

  let busy = $state(false);
  /** A shortcut can open the dialog before the server has said that the action is impossible. */
  const refusal = $derived(can?.allowed === false && !busy ? (can.reason ?? 'This action is not available.') : null);

  async function confirmed(send: Perform): Promise<void> {
    busy = true;
    await run(send).finally(() => (busy = false));
  }
</script>

<ConfirmDialog
  bind:open={() => open, (next) => !next && open && onclose()}
  {title}
  {verb}
  {danger}
  {testid}
  boxTestid="{testid}.dialog"
  ready={!risky && refusal === null}
  off={refusal}
  run={confirmed}
>
  <div class="vstack">
    {#if refusal}<p class="warn" data-testid="{testid}.refusal"><Sentence text={refusal} /></p>
    {:else}{@render children()}{/if}
  </div>
</ConfirmDialog>

<style>
  div :global(dd) {
    color: var(--text);
  }
  div :global(.facts-list) {
    grid-template-columns: 112px minmax(0, 1fr);
  }
</style>

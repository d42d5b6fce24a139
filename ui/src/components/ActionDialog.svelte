<!-- @component Confirms an action on one job. The confirmation applies the plan that was made when the dialog opened. -->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import type { JobsPreview } from '../bindings/JobsPreview';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { ask } from '../lib/live.svelte';
  import ConfirmDialog from './ConfirmDialog.svelte';
  import Sentence from './Sentence.svelte';

  interface Props {
    open: boolean;
    action: 'retry' | 'promote' | 'remove' | 'fail';
    /** The job's ID. */
    id: string;
    title: string;
    verb: string;
    /** The test ID of the action. The dialog's is `<testid>.dialog`. */
    testid: string;
    danger?: boolean;
    /** Starts with the focus on Cancel, because the action can affect a running job. */
    risky?: boolean;
    can?: ActionStatus | undefined;
    onclose: () => void;
    children: Snippet;
  }
  let { open, action, id, title, verb, testid, danger, risky, can, onclose, children }: Props = $props();

  const preview = new Detail<JobsPreview>();
  let loading: Promise<void>;
  let plannedId = $state<string>();
  let busy = $state(false);
  const refusal = $derived.by(() => {
    if (busy || !open) return null;
    // A shortcut can open the dialog before the server has said that the action is impossible.
    if (can?.allowed === false) return can.reason ?? 'This action is not available.';
    return plannedId && plannedId !== id ? 'The job changed after you opened this dialog.' : preview.error;
  });

  // A prop can be invalidated without changing, which must not replace the plan.
  const isOpen = $derived(open);
  $effect(() => {
    plannedId = undefined;
    if (!isOpen) return;
    untrack(() => {
      plannedId = id;
      loading = preview.load(() => ask({ type: 'jobsPreview', action, jobs: { by: 'ids', ids: [id] } }), true);
    });
  });

  async function confirmed(send: Perform): Promise<void> {
    const [shown, job] = [preview.value, id];
    busy = true;
    try {
      await loading;
      // A quick Enter must not accept a consequence that was never shown.
      const { plan, note } = preview.value ?? { note: preview.error ?? 'The job no longer exists.' };
      if (note && !shown) throw new Error(`Nothing was changed. ${note}`);
      await send({ type: `${action}Job`, id: job, plan });
    } finally {
      busy = false;
    }
  }
</script>

<ConfirmDialog
  bind:open={() => open, (next) => !next && open && onclose()}
  {title}
  {verb}
  danger={!!danger}
  {testid}
  boxTestid="{testid}.dialog"
  ready={!risky && refusal === null}
  off={refusal}
  run={confirmed}
>
  <div class="vstack">
    {#if refusal}<p class="warn" data-testid="{testid}.refusal"><Sentence text={refusal} /></p>
    {:else}
      {@render children()}
      {#if preview.value?.note}<p class="warn" data-testid="{testid}.note">
          <Sentence text={preview.value.note} />
        </p>{/if}
    {/if}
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

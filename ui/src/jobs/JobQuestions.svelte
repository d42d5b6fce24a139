<!-- @component The actions that change or end a job, each with a confirmation at its button. A shortcut in the table
  only opens the confirmation. -->
<script lang="ts">
  import type { Action } from '../bindings/Action';
  import type { JobDetail } from '../bindings/JobDetail';
  import ConfirmPopover from '../components/ConfirmPopover.svelte';
  import Ident from '../components/Ident.svelte';
  import { live } from '../lib/live.svelte';
  import { STATES } from '../lib/words';
  import { asking, type Asking } from './jobActions.svelte';

  /** `changing` shows the actions that let the job run again or sooner; without it, those that end it. */
  let { job, changing }: { job: JobDetail; changing: boolean } = $props();

  const row = $derived(job.row);
  const id = $derived(row.id);
  const can = (action: Action) => job.can.find((c) => c.action === action);
  const isOpen = (what: Asking) => asking.what === what;
  /** A popover that closes must not close another one that was opened since. */
  const set = (what: Asking) => (open: boolean) => {
    if (open || isOpen(what)) Object.assign(asking, { what: open ? what : null, id });
  };
</script>

{#if changing}
  <ConfirmPopover
    label="Retry…"
    title="Retry 1 job"
    verb="Retry job"
    danger={false}
    can={can('retry')}
    testid="jobs.retry"
    bind:open={() => isOpen('retry'), set('retry')}
    run={(send) => send({ type: 'retryJob', id })}
  >
    <p>
      <Ident text={id} max={34} /> returns to waiting with the same ID and payload. Deduplication is skipped.
    </p>
  </ConfirmPopover>
  <ConfirmPopover
    label="Run now…"
    title="Run 1 job now"
    verb="Run now"
    danger={false}
    can={can('promote')}
    testid="jobs.promote"
    bind:open={() => isOpen('promote'), set('promote')}
    run={(send) => send({ type: 'promoteJob', id })}
  >
    <p><Ident text={id} max={34} /> skips its remaining delay and runs as soon as a worker is available.</p>
  </ConfirmPopover>
{:else}
  {#if live.offers('fail')}<ConfirmPopover
      label="Fail…"
      title="Fail 1 job permanently"
      verb="Fail job"
      risky={row.state === 'active'}
      can={can('fail')}
      testid="jobs.fail"
      bind:open={() => isOpen('fail'), set('fail')}
      run={(send) => send({ type: 'failJob', id })}
    >
      <p>
        <Ident text={id} max={34} /> moves to the dead-letter queue after {row.attemptsMade} of {row.attemptsMax} attempts.
        You can retry it later.
      </p>
      {#if row.state === 'active'}
        <p>The worker keeps running the job, but its result will be rejected.</p>
      {/if}
    </ConfirmPopover>{/if}
  <ConfirmPopover
    label="Remove…"
    title="Remove 1 job"
    verb="Remove job"
    risky={row.state === 'active'}
    can={can('remove')}
    testid="jobs.remove"
    bind:open={() => isOpen('remove'), set('remove')}
    run={(send) => send({ type: 'removeJob', id })}
  >
    <p>
      <Ident text={id} max={34} /> is {STATES[row.state].text}. Its payload and result will be deleted. This cannot be
      undone{#if job.addSeq !== null}, but you can replay its add from the add log{/if}.
    </p>
    {#if row.key?.held}<p>The key <Ident text={row.key.key} max={30} /> will be released.</p>{/if}
  </ConfirmPopover>
{/if}

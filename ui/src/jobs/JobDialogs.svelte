<!-- @component The confirmations for the actions that change or end one job. -->
<script lang="ts">
  import type { Action } from '../bindings/Action';
  import type { JobDetail } from '../bindings/JobDetail';
  import ActionDialog from '../components/ActionDialog.svelte';
  import Ident from '../components/Ident.svelte';
  import { middle, shortId, visible } from '../lib/format';
  import { plainId } from '../lib/route.svelte';
  import { jobInState } from '../lib/words';
  import { asking } from './jobActions.svelte';

  let { job }: { job: JobDetail } = $props();

  const row = $derived(job.row);
  const id = $derived(row.id);
  const name = $derived(middle(shortId(plainId(id)), 34));
  const propsOf = <A extends Action>(action: A) => ({
    action,
    id,
    open: asking.what === action && asking.id === id,
    can: job.can.find((one) => one.action === action),
    testid: `jobs.${action}`,
    onclose: () => (asking.what = null),
  });
</script>

<ActionDialog {...propsOf('retry')} title="Retry job {name}?" verb="Retry job">
  <p>The job returns to waiting with the same ID and payload. Deduplication is skipped.</p>
</ActionDialog>
<ActionDialog
  {...propsOf('retry')}
  open={asking.what === 'retryChild' && asking.id === id}
  id={job.blocker?.id ?? ''}
  can={undefined}
  testid="jobs.retryChild"
  title="Retry child {middle(visible(job.blocker?.name ?? ''), 34)}?"
  verb="Retry child"
>
  <p>The job returns to waiting with the same ID and payload. Deduplication is skipped.</p>
</ActionDialog>
<ActionDialog {...propsOf('promote')} title="Run job {name} now?" verb="Run now">
  <p>The job skips its remaining delay and runs as soon as a worker is available.</p>
</ActionDialog>
<ActionDialog
  {...propsOf('fail')}
  title="Fail job {name} permanently?"
  verb="Fail job"
  danger
  risky={row.state === 'active'}
>
  <p>
    The job moves to the dead-letter queue after {row.attemptsMade} of {row.attemptsMax} attempts. You can retry it later.
  </p>
  {#if row.state === 'active'}<p>The worker keeps running the job, but its result will be rejected.</p>{/if}
</ActionDialog>
<ActionDialog {...propsOf('remove')} title="Remove job {name}?" verb="Remove job" danger risky={row.state === 'active'}>
  <dl class="facts-list">
    <dt>To be deleted:</dt>
    <dd>The {jobInState(row.state)} and its payload, result and logs.</dd>
    {#if row.key?.held}
      <dt>To be released:</dt>
      <dd>The key <Ident text={row.key.key} max={40} /></dd>
    {/if}
  </dl>
  <p>This cannot be undone{job.addSeq === null ? '' : ', but you can replay the job from the Adds screen'}.</p>
</ActionDialog>

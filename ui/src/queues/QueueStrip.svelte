<!-- @component A queue in one line above its jobs: what is wrong with it, its figures and its actions. -->
<script lang="ts">
  import MoreMenu from '../components/MoreMenu.svelte';
  import QueueName from '../components/QueueName.svelte';
  import Sparkline from '../components/Sparkline.svelte';
  import { timeSince } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { age, count, plural } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, followPulse } from '../lib/live.svelte';
  import QueueDialogs from './QueueDialogs.svelte';
  import { QUEUE_ACTIONS } from './queueActions.svelte';
  import QueueWorkers from './QueueWorkers.svelte';
  import { rateBesideStatus, rateOf } from './status';
  import StatusBadge from './StatusBadge.svelte';

  let { queue }: { queue: string } = $props();

  const ACTIONS = QUEUE_ACTIONS.filter((action) => action.id !== 'jobs');
  const queues = new Detail<Awaited<ReturnType<typeof fetchQueues>>>();
  const fetchQueues = () => ask({ type: 'queues' });
  const row = $derived(queues.value?.rows.find((one) => one.name === queue) ?? null);
  let showsWorkers = $state(false);

  void queues.load(fetchQueues, true);
  followPulse(500, () => void queues.load(fetchQueues, false));
</script>

{#if row}
  <div class="strip num" data-testid="jobs.queueStrip">
    <b class="cut"><QueueName id={row.name} /></b>
    <div class="facts chips">
      <StatusBadge {row} />
      {#if row.limits.concurrency !== null}<span class="t2">
          {count(row.active)} of {count(row.limits.concurrency)} active
        </span>{/if}
      {#if rateBesideStatus(row)}<span class="t2">rate limit: {rateOf(row)}</span>{/if}
      {#if row.workerConnections}
        <button class="link" type="button" aria-expanded={showsWorkers} onclick={() => (showsWorkers = !showsWorkers)}>
          {plural(row.workers ?? row.workerConnections.length, 'worker')}
        </button>
      {:else if row.workers !== null}<span class="t2">{plural(row.workers, 'worker')}</span>
      {:else}<span class="t3">workers unknown</span>{/if}
      <span class="t2">{row.unknown?.includes('keys') ? 'at least ' : ''}{plural(row.keys, 'key')} held</span>
      {#if row.oldestWaitingAt !== null}<span class="t2">
          oldest waiting job: {age(timeSince(row.oldestWaitingAt) - row.oldestWaitingAt)}
        </span>{/if}
      <Sparkline at={queues.value?.now ?? 0} added={row.added} ended={row.ended} />
    </div>
    <MoreMenu testid="queues" label="Actions for queue {queueText(row.name)}" actions={ACTIONS} {row} />
  </div>
  {#if showsWorkers && row.workerConnections}<QueueWorkers workers={row.workerConnections} />{/if}
{/if}
<QueueDialogs />

<style>
  .strip {
    display: flex;
    align-items: center;
    gap: 16px;
    min-height: 36px;
    padding: 0 var(--s3) 0 var(--s4);
    border-bottom: 1px solid var(--line);
    background: var(--bg2);
    white-space: nowrap;
  }
  b {
    flex: 0 1 auto;
    max-width: 240px;
  }
  .facts > :global(*) {
    flex: none;
  }
  .facts {
    flex: 1;
    align-items: center;
    gap: 16px;
  }
</style>

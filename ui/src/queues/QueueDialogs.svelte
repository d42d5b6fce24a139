<!-- @component The questions before a queue is drained, cleaned or obliterated: what goes and what stays, as it is now. -->
<script lang="ts">
  import type { JobState } from '../bindings/JobState';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural } from '../lib/format';
  import { ask, followPulse } from '../lib/live.svelte';
  import LimitsDialog from './LimitsDialog.svelte';
  import { queueAsking } from './queueActions.svelte';
  import QueueSettings from './QueueSettings.svelte';

  type Cleanable = Extract<JobState, 'completed' | 'failed' | 'waiting' | 'prioritized' | 'delayed'>;
  const CLEANABLE: Cleanable[] = ['completed', 'failed', 'waiting', 'prioritized', 'delayed'];
  const AGES: Record<string, string> = {
    '0': 'any age',
    '60000': 'older than 1m',
    '3600000': 'older than 1h',
    '86400000': 'older than 1d',
    '604800000': 'older than 7d',
  };

  let cleanState = $state<Cleanable>('completed');
  let age = $state('3600000');

  const queues = new Detail<Awaited<ReturnType<typeof fetchQueues>>>();
  const fetchQueues = () => ask({ type: 'queues' });
  const name = $derived(queueAsking.queue);
  const row = $derived(queues.value?.rows.find((one) => one.name === name) ?? null);
  const gone = $derived(queues.value !== null && row === null ? 'This queue no longer exists.' : null);
  const all = $derived(
    row ? row.waiting + row.active + row.delayed + row.waitingChildren + row.failed + row.completed : 0,
  );

  $effect(() => {
    if (queueAsking.what) void queues.load(fetchQueues, true);
  });
  followPulse(1000, () => {
    if (queueAsking.what) void queues.load(fetchQueues, false);
  });

  const isOpen = (what: 'drain' | 'clean' | 'obliterate') => () => queueAsking.what === what;
  const close = (open: boolean) => {
    if (!open) queueAsking.what = null;
  };
</script>

<LimitsDialog />
{#if row && queueAsking.what === 'settings'}
  <QueueSettings {name} config={row.config} {close} />
{/if}

<ConfirmDialog
  bind:open={isOpen('drain'), close}
  title="Drain {name}"
  verb="Drain {plural((row?.waiting ?? 0) + (row?.delayed ?? 0), 'job')}"
  typed={name}
  off={gone}
  testid="queues.drain.dialog"
  run={(send) => send({ type: 'drainQueue', queue: name })}
>
  {#if row}
    <h3>Will be deleted</h3>
    <ul>
      <li>{plural(row.waiting, 'waiting job')} and {plural(row.delayed, 'delayed job')}, including their payloads</li>
      <li>The keys that these jobs hold</li>
    </ul>
    <h3>Will be kept</h3>
    <ul>
      <li>
        {count(row.active)} active, {count(row.waitingChildren)} waiting for children, {count(row.failed)} failed, {count(
          row.completed,
        )} completed
      </li>
      <li>The queue and its entries in the add log</li>
    </ul>
  {:else}<p>{gone ?? 'Counting…'}</p>{/if}
</ConfirmDialog>

<ConfirmDialog
  bind:open={isOpen('clean'), close}
  title="Clean {name}"
  verb="Clean {cleanState} jobs"
  off={gone}
  testid="queues.clean.dialog"
  run={(send) => send({ type: 'cleanQueue', queue: name, state: cleanState, olderThanMs: Number(age) })}
>
  {#if row}
    <div class="line">
      <select class="field" aria-label="State" data-testid="queues.clean.state" bind:value={cleanState}>
        {#each CLEANABLE as state (state)}<option value={state}>{state}</option>{/each}
      </select>
      <select class="field" aria-label="Age" data-testid="queues.clean.age" bind:value={age}>
        {#each Object.entries(AGES) as [id, label] (id)}<option value={id}>{label}</option>{/each}
      </select>
    </div>
    <p>
      Matching jobs will be deleted, including their payloads and results.
      {#if cleanState === 'completed'}The queue has {plural(row.completed, 'completed job')}. Age is measured from when
        a job finished.
      {:else if cleanState === 'failed'}The queue has {plural(row.failed, 'failed job')}. Age is measured from when a
        job finished.
      {:else}Their keys will be released. Age is measured from when a job was added.{/if}
      This cannot be undone.
    </p>
  {:else}<p>{gone ?? 'Counting…'}</p>{/if}
</ConfirmDialog>

<ConfirmDialog
  bind:open={isOpen('obliterate'), close}
  title="Obliterate {name}"
  verb="Obliterate queue ({plural(all, 'job')})"
  typed={name}
  off={gone}
  testid="queues.obliterate.dialog"
  run={(send) => send({ type: 'obliterateQueue', queue: name })}
>
  {#if row}
    <h3>Will be deleted</h3>
    <ul>
      <li>All jobs ({all.toLocaleString('en-US')}), with their payloads, results and logs</li>
      {#if row.active > 0}
        <li class="warn">
          {plural(row.active, 'active job')}: workers keep running, but their results will be rejected
        </li>
      {/if}
      <li>{plural(row.keys, 'deduplication key')}</li>
      <li>The queue's settings{row.paused ? ', including its paused state' : ''}</li>
    </ul>
    <h3>Will be kept</h3>
    <ul>
      <li>Other queues, connected clients and the add log</li>
    </ul>
    <p class="after">The next add to <code>{name}</code> recreates the queue.</p>
  {:else}<p>{gone ?? 'Counting…'}</p>{/if}
</ConfirmDialog>

<style>
  h3 {
    margin: 8px 0 4px;
  }
  li {
    padding-left: 12px;
    text-indent: -12px;
  }
  li::before {
    content: '· ';
    padding-right: 4px;
  }
  .after {
    margin-top: 8px;
  }
  .line {
    display: flex;
    gap: 8px;
    margin-bottom: 10px;
  }
</style>

<!-- @component The dialogs of the queue actions. A drain or an obliteration removes only the jobs that it counted. -->
<script lang="ts">
  import type { JobsPreview } from '../bindings/JobsPreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopiesNote from '../components/CopiesNote.svelte';
  import DeletedJobs from '../components/DeletedJobs.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural } from '../lib/format';
  import { quotedQueue } from '../lib/libraries.svelte';
  import { ask, followPulse } from '../lib/live.svelte';
  import { queueLabel } from '../lib/queueId';
  import CleanDialog from './CleanDialog.svelte';
  import LimitsDialog from './LimitsDialog.svelte';
  import { queueAsking } from './queueActions.svelte';
  import QueueSettings from './QueueSettings.svelte';
  import { isKnown } from './status';

  const queues = new Detail<Awaited<ReturnType<typeof fetchQueues>>>();
  const fetchQueues = () => ask({ type: 'queues' });
  const name = $derived(queueAsking.queue);
  const row = $derived(queues.value?.rows.find((one) => one.name === name) ?? null);
  const gone = $derived(queues.value !== null && row === null ? 'This queue no longer exists.' : null);
  const preview = new Detail<JobsPreview>();
  const planned = $derived(preview.value);
  const off = $derived(gone ?? preview.error ?? (planned ? null : 'Counting…'));

  function refresh(): void {
    const action = queueAsking.what;
    if (action) void queues.load(fetchQueues, true);
    if (action !== 'drain' && action !== 'obliterate') return;
    const jobs = { by: 'matching', queue: name, state: null, filter: '', exactly: null } as const;
    void preview.load(() => ask({ type: 'jobsPreview', action, jobs }), true);
  }
  $effect(refresh);
  followPulse(1000, () => {
    if (queueAsking.what) void queues.load(fetchQueues, false);
  });

  const isOpen = (what: 'pause' | 'resume' | 'drain' | 'obliterate') => () => queueAsking.what === what;
  const close = (open: boolean) => {
    if (!open) queueAsking.what = null;
  };
</script>

{#snippet note()}
  {#if planned?.copies}<p class="after"><CopiesNote note={planned.copies} /></p>{/if}
  {#if planned?.note}<p class="warn after"><Sentence text={planned.note} /></p>{/if}
  {#if planned?.sample.length}
    <p class="after">Jobs to be deleted:</p>
    <DeletedJobs jobs={planned.sample} total={planned.possible} />
  {/if}
{/snippet}

{#snippet counts()}
  {#if row && isKnown(row, 'waiting') && isKnown(row, 'active')}
    <p class="after">The queue has {plural(row.waiting, 'waiting job')} and {plural(row.active, 'active job')}.</p>
  {:else if gone}<p class="after">{gone}</p>{/if}
{/snippet}

<LimitsDialog />
{#if row && queueAsking.what === 'settings'}
  <QueueSettings {name} config={row.config} {close} />
{/if}

<ConfirmDialog
  bind:open={isOpen('drain'), close}
  title={`Drain queue ${quotedQueue(name)}`}
  verb="Drain {plural(planned?.possible ?? 0, 'job')}"
  typed={queueLabel(name)}
  {off}
  {refresh}
  testid="queues.drain.dialog"
  run={(send) => send({ type: 'drainQueue', queue: name, plan: planned?.plan })}
>
  {#if row && planned}
    <dl class="facts-list">
      <dt>To be deleted:</dt>
      <dd>
        <ul>
          <li>
            {plural(planned.possible - planned.counts.delayed, 'waiting job')} and {plural(
              planned.counts.delayed,
              'delayed job',
            )}, including their payloads
          </li>
          <li>The keys that these jobs hold</li>
        </ul>
      </dd>
      <dt>Not affected:</dt>
      <dd>
        <ul>
          <li>
            {count(row.active)} active, {count(row.waitingChildren)} waiting for children, {count(row.failed)} failed, {count(
              row.completed,
            )} completed
          </li>
          <li>Jobs that are added after this preview</li>
          <li>The queue and its history on the Adds screen</li>
        </ul>
      </dd>
    </dl>
    {@render note()}
  {:else}<p>{off ?? 'Counting…'}</p>{/if}
</ConfirmDialog>

{#if queueAsking.what === 'clean'}<CleanDialog queue={name} {close} />{/if}

<ConfirmDialog
  bind:open={isOpen('pause'), close}
  title={`Pause queue ${quotedQueue(name)}`}
  verb="Pause queue"
  danger={false}
  off={gone}
  testid="queues.pause.dialog"
  run={(send) => send({ type: 'pauseQueue', queue: name })}
>
  <p>Workers will receive no jobs from this queue until you resume it. Active jobs finish, and adds still succeed.</p>
  {@render counts()}
</ConfirmDialog>

<ConfirmDialog
  bind:open={isOpen('resume'), close}
  title={`Resume queue ${quotedQueue(name)}`}
  verb="Resume queue"
  danger={false}
  off={gone}
  testid="queues.resume.dialog"
  run={(send) => send({ type: 'resumeQueue', queue: name })}
>
  <p>Workers will start on this queue's waiting jobs immediately.</p>
  {@render counts()}
</ConfirmDialog>

<ConfirmDialog
  bind:open={isOpen('obliterate'), close}
  title={`Obliterate queue ${quotedQueue(name)}`}
  verb="Obliterate queue ({plural(planned?.possible ?? 0, 'job')})"
  typed={queueLabel(name)}
  {off}
  {refresh}
  testid="queues.obliterate.dialog"
  run={(send) => send({ type: 'obliterateQueue', queue: name, plan: planned?.plan })}
>
  {#if row && planned}
    <dl class="facts-list">
      <dt>To be deleted:</dt>
      <dd>
        <ul>
          {#if planned.possible > 0}<li>
              {plural(planned.possible, 'job')}, including payloads, results and logs
            </li>{/if}
          {#if planned.counts.active > 0}
            <li class="warn">
              {plural(planned.counts.active, 'active job')}: workers keep running, but their results will be rejected
            </li>
          {/if}
          {#if planned.possible === planned.total}
            {#if row.keys > 0}<li>{plural(row.keys, 'deduplication key')}</li>{/if}
            <li>The queue and its settings{row.paused ? ', including its paused state' : ''}</li>
          {:else}<li>{planned.possible > 0 ? 'The keys that these jobs hold' : 'No jobs'}</li>{/if}
        </ul>
      </dd>
      <dt>Not affected:</dt>
      <dd>
        <ul>
          <li>Other queues, connected clients and the history on the Adds screen</li>
        </ul>
      </dd>
    </dl>
    {@render note()}
    {#if planned.possible === planned.total}
      <p class="after">Adding a job to <code>{queueLabel(name)}</code> recreates the queue.</p>
    {/if}
  {:else}<p>{off ?? 'Counting…'}</p>{/if}
</ConfirmDialog>

<style>
  dd {
    color: var(--text);
  }
  .after {
    margin-top: var(--s2);
  }
</style>

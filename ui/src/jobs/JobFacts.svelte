<!-- @component The facts about a job: its worker, times, options and key. -->
<script lang="ts">
  import Callers from '../adds/Callers.svelte';
  import type { JobDetail } from '../bindings/JobDetail';
  import Ident from '../components/Ident.svelte';
  import Moment from '../components/Moment.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import { capitalized, plural, span, visible } from '../lib/format';
  import { here } from '../lib/places.svelte';
  import { go, joinKey } from '../lib/route.svelte';
  import { strategyName } from '../lib/words';
  import LeaseLeft from './LeaseLeft.svelte';

  let { job }: { job: JobDetail } = $props();
  const row = $derived(job.row);
</script>

{#if row.holder}
  {const holder = $derived(row.holder)}
  <h3>Processing</h3>
  <dl class="facts-list" data-testid="jobs.holder">
    <dt>Worker</dt>
    <dd>
      <code>{visible(holder.name)}</code>{#if holder.goneSince !== null}<span class="warn gap-left">
          {holder.client ? 'silent' : 'disconnected'} since <Moment at={holder.goneSince} log />
        </span>{/if}
    </dd>
    <dt>Client</dt>
    <dd>
      {#if holder.client}<code>{visible(holder.client)}</code>{#if holder.pid !== null}<span class="t2 gap-left num">
            PID {holder.pid}
          </span>{/if}
      {:else}<span class="t2">connection closed</span>{/if}
    </dd>
    <dt>Lock</dt>
    <dd>
      <LeaseLeft {holder} />{#if holder.leaseMs !== null}<span class="t2 gap-left">
          of {span(holder.leaseMs)}, renewed {plural(holder.renewals, 'time')}
        </span>{/if}
    </dd>
  </dl>
  <hr />
{/if}
<!-- The first column grows to fit the names of the options. -->
<dl class="facts-list" style:grid-template-columns="minmax(104px, max-content) minmax(40%, 1fr)">
  {#if row.name}<dt>Job name</dt>
    <dd>{visible(row.name)}</dd>{/if}
  {#if row.key && row.removed}<dt>Key</dt>
    <dd><Ident text={row.key.key} max={34} /></dd>{/if}
  {#each job.times as time (time.label)}<dt>{capitalized(time.label)}</dt>
    <dd><Moment at={time.at} log /></dd>{/each}
  <Callers label="Added by" callers={job.callers} testid="jobs.callers" />
  <dt>Attempts</dt>
  <dd data-testid="jobs.attempts">
    {row.attemptsUnknown ? 'unknown' : row.attemptsMade}{row.attemptsMax === null || row.attemptsMade > row.attemptsMax
      ? ''
      : ` of ${row.attemptsMax}`}
  </dd>
  {#if row.stalls > 0}<dt>Stalls</dt>
    <dd class="warn" data-testid="jobs.stalls">Lost its worker or lock {plural(row.stalls, 'time')}</dd>{/if}
  {#if job.priority !== 0}<dt>Priority</dt>
    <dd>{job.priority}</dd>{/if}
  {#if job.progress}<dt>Progress</dt>
    <dd>{visible(job.progress)}</dd>{/if}
  {#each job.options.filter((one) => one.name !== 'priority' || job.priority === 0) as option (option.name)}<dt>
      <code>{option.name}</code>
    </dt>
    <dd><code>{visible(option.value)}</code></dd>{/each}
</dl>
{#if row.key && !row.removed}
  {const key = $derived(row.key)}
  <h3>Deduplication</h3>
  <dl class="facts-list" data-testid="jobs.key" data-key={key.key}>
    <dt>Key</dt>
    <dd class="line">
      <button class="link" type="button" onclick={() => go('keys', { open: joinKey(row.queue, key.key) })}>
        <Ident text={key.key} max={34} />
      </button>
    </dd>
    <dt>Holds key</dt>
    <dd class="line">
      {#if key.held}Yes <TimeLeft expiresAt={key.expiresAt} ttlMs={key.ttlMs} isMinimum={key.ttlIsMinimum} />
      {:else if key.holderId}
        {const holder = $derived(key.holderId)}
        No, held by
        <button class="link" type="button" onclick={() => go('jobs', { open: holder })}>
          <Ident text={holder} id max={20} />
        </button>
      {:else if key.isUnknown}Unknown
      {:else}No, the key is free{/if}
    </dd>
    <dt>Strategy</dt>
    <dd>
      {strategyName(key.strategy)}{key.ttlMs !== null ? `, TTL ${span(key.ttlMs)}` : key.strategy ? ', no TTL' : ''}
    </dd>
    <dt>Duplicates</dt>
    <dd class="line" data-testid="jobs.duplicates">
      {#if !here()}{plural(key.absorbed, 'add')}
      {:else if key.absorbed > 0}At least {plural(key.absorbed, 'add')}
      {:else}<span class="t3" title="The server does not count duplicates">
          {key.held ? 'None seen' : 'Unknown'}
        </span>{/if}
      <button
        class="link"
        type="button"
        data-testid="jobs.showAdds"
        onclick={() => go('adds', { key: joinKey(row.queue, key.key) })}
      >
        Show adds
      </button>
    </dd>
  </dl>
{/if}

<style>
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 2px 6px;
  }
</style>

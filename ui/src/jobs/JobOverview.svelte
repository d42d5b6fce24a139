<!-- @component The first part of a job's drawer: its times, who has it, its attempts and family, and its key. -->
<script lang="ts">
  import type { JobDetail } from '../bindings/JobDetail';
  import type { Relative } from '../bindings/Relative';
  import Ident from '../components/Ident.svelte';
  import JobWhen from '../components/JobWhen.svelte';
  import Moment from '../components/Moment.svelte';
  import Sentence from '../components/Sentence.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { plural, span, visible } from '../lib/format';
  import { go, joinKey } from '../lib/route.svelte';
  import { REASONS, STATES, STRATEGIES } from '../lib/words';
  import LeaseLeft from './LeaseLeft.svelte';
  import LifeBar from './LifeBar.svelte';

  let { job }: { job: JobDetail } = $props();
  const row = $derived(job.row);
  const family = $derived(job.family);
</script>

{#snippet jobs(label: string, of: Relative[], more = 0, name = label.toLowerCase())}
  {#if of.length > 0}
    <dt>{label}</dt>
    <dd data-testid="jobs.family.{name}">
      {#each of as { id, state } (id)}
        <div class="line">
          <button class="link" type="button" onclick={() => go('jobs', { open: id })}
            ><Ident text={id} id max={20} /></button
          >
          <WordMark word={STATES[state]} />
        </div>
      {/each}
      {#if more > 0}<span class="t3 num">and {more} more</span>{/if}
    </dd>
  {/if}
{/snippet}

{#if job.note}<p class="warn reason" data-testid="jobs.job.note"><Sentence text={job.note} /></p>{/if}

{#if row.holder}
  {@const holder = row.holder}
  <h3>Processing</h3>
  <dl class="facts-list" data-testid="jobs.holder">
    <dt>Worker</dt>
    <dd>
      <code>{visible(holder.name)}</code>{#if holder.goneSince !== null}<span class="warn gap-left"
          >disconnected since <Moment at={holder.goneSince} log /></span
        >{/if}
    </dd>
    <dt>Client</dt>
    <dd>
      {#if holder.client}<code>{visible(holder.client)}</code>{#if holder.pid !== null}<span class="t2 gap-left num"
            >pid {holder.pid}</span
          >{/if}
      {:else}<span class="t2">connection closed</span>{/if}
    </dd>
    <dt>Lock</dt>
    <dd>
      <LeaseLeft {holder} />{#if holder.leaseMs !== null}<span class="t2 gap-left"
          >of {span(holder.leaseMs)}, renewed {plural(holder.renewals, 'time')}</span
        >{/if}
    </dd>
  </dl>
{/if}
{#if job.life.length > 0}
  <h3>Lifecycle</h3>
  <LifeBar life={job.life} />
{/if}
<h3>Timestamps</h3>
<dl class="facts-list">
  {#each job.times as time (time.label)}<dt>{time.label}</dt>
    <dd><Moment at={time.at} log /></dd>{/each}
  {#if row.startedAt !== null || row.runAt !== null}<dt></dt>
    <dd class="t2"><JobWhen {row} /></dd>{/if}
</dl>
{#if family.note || family.parent || family.children.length > 0}
  <h3>Related jobs</h3>
  {#if family.note}<p class="t2 note" data-testid="jobs.family.note"><Sentence text={family.note} /></p>{/if}
  <dl class="facts-list">
    {@render jobs('Parent', family.parent ? [family.parent] : [])}
    {@render jobs('Children', family.children, family.childrenTotal - family.children.length)}
    {@render jobs('Depends on', family.waitsFor, 0, 'after')}
  </dl>
{/if}
<h3>Job</h3>
<dl class="facts-list">
  <dt>Attempts</dt>
  <dd data-testid="jobs.attempts">
    {row.attemptsUnknown ? 'unknown' : row.attemptsMade}{row.attemptsMax === null ? '' : ` of ${row.attemptsMax}`}
  </dd>
  <dt>Stalls</dt>
  <dd class:warn={row.stalls > 0} data-testid="jobs.stalls">
    {row.stalls === 0 ? 'none' : `lost its worker or lock ${plural(row.stalls, 'time')}`}
  </dd>
  {#if row.reason}<dt>Failure reason</dt>
    <dd title={row.reason}>{REASONS[row.reason] ?? row.reason}</dd>{/if}
  <dt>Priority</dt>
  <dd>{job.priority}</dd>
  {#if job.progress}<dt>Progress</dt>
    <dd>{visible(job.progress)}</dd>{/if}
  {#each job.options as option (option.name)}<dt><code>{option.name}</code></dt>
    <dd><code>{visible(option.value)}</code></dd>{/each}
</dl>
{#if row.key}
  {@const key = row.key}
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
      {#if key.held}yes, <TimeLeft expiresAt={key.expiresAt} ttlMs={key.ttlMs} />
      {:else if key.holderId}
        {@const holder = key.holderId}
        no, held by
        <button class="link" type="button" onclick={() => go('jobs', { open: holder })}
          ><Ident text={holder} id max={20} /></button
        >
      {:else}no, the key is free{/if}
    </dd>
    <dt>Strategy</dt>
    <dd>{STRATEGIES[key.strategy]}{key.ttlMs !== null ? `, TTL ${span(key.ttlMs)}` : ', no TTL'}</dd>
    <dt>Deduplicated</dt>
    <dd>
      {plural(key.absorbed, 'add')}
      <button
        class="link gap-left"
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
  /* Keeps links in neighbouring lines 24 px apart, so that each is easy to hit. */
  .line + .line {
    margin-top: 6px;
  }
  .reason {
    margin-top: 10px;
  }
  .note {
    margin-bottom: 3px;
  }
</style>

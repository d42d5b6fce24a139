<!-- @component The drawer of a job. It opens on the job's state, its last error and its payload. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import type { JobDetail } from '../bindings/JobDetail';
  import type { JobPart } from '../bindings/JobPart';
  import type { JobRow } from '../bindings/JobRow';
  import CopyButton from '../components/CopyButton.svelte';
  import Drawer from '../components/Drawer.svelte';
  import DrawerActions from '../components/DrawerActions.svelte';
  import DrawerAnswer from '../components/DrawerAnswer.svelte';
  import Ident from '../components/Ident.svelte';
  import Moment from '../components/Moment.svelte';
  import Payload from '../components/Payload.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { provideCurrentRow } from '../lib/currentRow.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { capitalized, visible } from '../lib/format';
  import { hrefTo, jobLinks } from '../lib/links';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { plainId, route, setParams } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';

  import ErrorCard from './ErrorCard.svelte';
  import FlowTree from './FlowTree.svelte';
  import { JOB_ACTIONS, editing, jobName } from './jobActions.svelte';
  import { jobChangeAction, previewJobChange } from './jobChanges';
  import JobEditor from './JobEditor.svelte';
  import JobFacts from './JobFacts.svelte';
  import JobLogs from './JobLogs.svelte';
  import { stateWord, summarize, toneOfJob } from './jobSummary';
  import { readJob } from './removed';

  let { id, onclose }: { id: string; onclose: () => void } = $props();

  const detail = new Detail<JobDetail>();
  const fetchJob = () => readJob(id);
  const whole = (part: JobPart) => (plain: boolean) => {
    const seq = detail.value?.row.removed?.seq;
    return seq && part === 'data' ? ask({ type: 'addData', seq, plain }) : ask({ type: 'jobData', id, part, plain });
  };

  const job = $derived(detail.value);
  /** The values are those of the `tab` parameter. Any other value, such as `Data`, opens the overview. */
  const tabs = $derived([
    { value: 'Overview', label: 'Overview', count: 0 },
    ...(job?.inFlow ? [{ value: 'Flow', label: 'Flow', count: 0 }] : []),
    ...(job && job.errors.length > 1 ? [{ value: 'Result', label: 'Errors', count: job.errors.length }] : []),
    { value: 'Timeline', label: 'Timeline', count: 0 },
    { value: 'Logs', label: 'Logs', count: job?.logs.length ?? 0 },
    { value: 'Raw', label: 'Raw', count: 0 },
  ]);
  const tab = $derived(tabs.find(({ value }) => value === route.place.params.tab)?.value ?? 'Overview');
  const shownId = $derived(plainId(job?.row.id ?? id));
  const name = $derived(['default', '__default__'].includes(job?.row.name ?? '') ? '' : visible(job?.row.name ?? ''));
  const blocker = $derived(job?.blocker);
  const RETRY_CHILD: RowAction<JobRow> = {
    ...jobChangeAction('retryChild', (_, change) => blocker?.id && previewJobChange(change, blocker.id)),
    // Whether the parent can be retried does not matter.
    can: undefined,
    needs: 'changeJobs',
    hidden: () => !blocker?.id,
  };
  const isEditing = $derived(editing.id === id);

  $effect(() => {
    void id;
    void detail.load(fetchJob, true);
  });
  provideCurrentRow('drawer', () =>
    job && !detail.gone ? { name: jobName(job.row), row: job.row, actions: JOB_ACTIONS } : null,
  );
  // The editor belongs to the job that it was opened for.
  $effect(() => {
    if (editing.id !== id) editing.id = null;
  });
  $effect(() => () => (editing.id = null));
  followPulse(500, () => void detail.load(fetchJob, false));
</script>

{#snippet large(part: JobPart, heading: string, what: string)}
  {@const value = job?.notLoaded.find((one) => one.part === part)}
  {#if value}
    <h3>{heading}</h3>
    <Payload
      text={{ text: '', bytes: value.bytes ?? 0, complete: false }}
      {what}
      testid="jobs.large.{part}"
      file="job-{part}.txt"
      whole={whole(part)}
    />
  {/if}
{/snippet}

{#snippet overview(job: JobDetail)}
  {@const hasCompleted = job.row.state === 'completed'}
  {#if job.errors[0] && !hasCompleted}<ErrorCard
      error={job.errors[0]}
      attemptsMax={job.row.attemptsMax}
      expanded
    />{/if}
  {@render large('errors', 'Errors', 'the errors')}
  <h3>Payload</h3>
  {#if isEditing}
    <JobEditor {job} ondone={() => (editing.id = null)} />
  {:else}
    <Payload text={job.data} what="the payload" testid="jobs.data" file="job-data.json" whole={whole('data')} />
  {/if}
  {#if job.result}
    <h3>Result</h3>
    <Payload text={job.result} what="the result" testid="jobs.result" file="job-result.json" whole={whole('result')} />
  {/if}
  <JobFacts {job} />
  {#if job.errors[0] && hasCompleted}<h3>Earlier error</h3>
    <ErrorCard error={job.errors[0]} />{/if}
  {@render large('options', 'Options', 'the options')}
  {@render large('progress', 'Progress', 'the progress')}
{/snippet}

{#snippet timeline(job: JobDetail)}
  <ol class="timeline vstack" data-testid="jobs.timeline">
    {#each job.timeline as entry, at (at)}
      <li>
        <div class="hstack">
          <b>{capitalized(entry.label)}</b>
          {#if entry.addSeq !== null}<a href={hrefTo('adds', { open: String(entry.addSeq) })}>by add #{entry.addSeq}</a
            >{/if}
          <span class="sub push"><Moment at={entry.at} log /></span>
        </div>
        {#if entry.text}<p class="t2"><Sentence text={entry.text} /></p>{/if}
      </li>
    {/each}
  </ol>
{/snippet}

<Drawer label="Job {visible(shownId)}" testid="jobs" gone={detail.gone} {onclose}>
  {#snippet title()}
    <div class="pair">
      {#if name}<span class="subject cut name" title={name} data-testid="jobs.name">{name}</span>{/if}
      <span
        >{name ? 'job' : 'Job'}
        <span class="subject" class:long={!name && shownId.length > 30} data-testid="jobs.id"
          ><Ident text={shownId} max={name ? 20 : 72} strong /></span
        ></span
      >
      <CopyButton text={shownId} what="the job ID" />
    </div>
  {/snippet}

  {#if detail.gone}
    <p class="callout tone-gray notice" role="status" data-testid="jobs.gone">
      {job ? 'This job no longer exists. Its last known state is shown below.' : 'No job has this ID.'}
    </p>
  {:else if detail.error}
    <p class="callout tone-danger notice" role="alert">{detail.error}</p>
  {/if}
  {#if job}
    {@const row = job.row}
    <div class:past={detail.gone || !live.connected}>
      <DrawerAnswer
        tone={blocker ? 'danger' : toneOfJob(row)}
        icon={stateWord(row).icon}
        title={blocker?.title ?? stateWord(row).text}
        testid="jobs.answer"
      >
        <p class="num">
          {#if blocker}<Sentence text={blocker.text} links={jobLinks(blocker.id, blocker.name)} />{:else}{summarize(
              row,
            )}{/if}
        </p>
        {#if blocker?.error}<ErrorCard error={blocker.error} />{/if}
        {#if job.note}<p class="warn" data-testid="jobs.job.note"><Sentence text={job.note} /></p>{/if}
      </DrawerAnswer>
      {#if !detail.gone}
        <DrawerActions
          testid="jobs"
          actions={[RETRY_CHILD, ...JOB_ACTIONS]}
          prefer={isEditing ? [] : ['retryChild', 'retry', 'promote', 'return', 'edit', 'replay', 'replayFlow']}
          {row}
          can={job.can}
        />
      {/if}
      {#key row.id}
        <Tabs.Root value={tab} onValueChange={(next) => setParams({ tab: next === 'Overview' ? '' : next })}>
          <Tabs.List class="tabs {tabs.length > 4 ? 'tight' : ''}" aria-label="Job details">
            {#each tabs as { value, label, count } (value)}
              <Tabs.Trigger {value} class="tab" data-testid="jobs.tab.{value.toLowerCase()}">
                {label}
                {#if count > 0}<span class="count num">{count}</span>{/if}
              </Tabs.Trigger>
            {/each}
          </Tabs.List>
          {#each tabs as { value } (value)}
            <Tabs.Content {value}>
              {#if value === 'Overview'}{@render overview(job)}
              {:else if value !== tab}<!-- Only the overview stays rendered, which keeps an unsaved edit. -->
              {:else if value === 'Flow'}<FlowTree {id} />
              {:else if value === 'Result'}
                <div class="vstack">
                  {#each job.errors as error (error.attempt)}<ErrorCard
                      {error}
                      attemptsMax={row.attemptsMax}
                      expanded
                    />{/each}
                </div>
              {:else if value === 'Timeline'}{@render timeline(job)}
              {:else if value === 'Logs'}
                <JobLogs logs={job.logs} />
                {@render large('logs', 'Full log', 'the log')}
              {:else}
                <div class="raw">
                  <Payload
                    text={job.raw}
                    what="the job record"
                    testid="jobs.raw"
                    file="job.json"
                    whole={whole('record')}
                  />
                </div>
              {/if}
            </Tabs.Content>
          {/each}
        </Tabs.Root>
      {/key}
    </div>
  {/if}
</Drawer>

<style>
  .subject {
    color: var(--text);
  }
  .name {
    flex: 0 1 auto;
    min-width: 40px;
  }
  /* Fits a UUID on one line. */
  .long :global(code) {
    font-size: 11px;
  }
  .past {
    opacity: 0.6;
  }
  .raw :global(pre[data-testid]) {
    max-height: none;
  }
  .timeline {
    padding-left: var(--s3);
    border-left: 2px solid var(--line2);
    list-style: none;
    overflow-wrap: anywhere;
  }
  .timeline p {
    white-space: pre-wrap;
  }
  .timeline .sub {
    flex: none;
  }
</style>

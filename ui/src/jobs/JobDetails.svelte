<!-- @component The drawer of a job. It opens on the job's state, its last error, its history and its payload. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { JobDetail } from '../bindings/JobDetail';
  import type { JobPart } from '../bindings/JobPart';
  import type { Text } from '../bindings/Text';
  import type { JobRow } from '../bindings/JobRow';
  import CopyButton from '../components/CopyButton.svelte';
  import Drawer from '../components/Drawer.svelte';
  import DrawerActions from '../components/DrawerActions.svelte';
  import Ident from '../components/Ident.svelte';
  import Payload from '../components/Payload.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { provideCurrentRow } from '../lib/currentRow.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { visible } from '../lib/format';
  import { hrefTo, jobLinks } from '../lib/links';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { plainId, route } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';

  import Brief from '../story/Brief.svelte';
  import Fold from '../story/Fold.svelte';
  import { isUnfolded, setUnfolded } from '../story/folds';
  import History from '../story/History.svelte';
  import InQueue from '../story/InQueue.svelte';
  import Outcome from '../story/Outcome.svelte';
  import { historyOf } from './jobHistory';
  import ErrorCard from './ErrorCard.svelte';

  import { JOB_ACTIONS, editing, jobName } from './jobActions.svelte';
  import { jobChangeAction, previewJobChange } from './jobChanges';
  import JobEditor from './JobEditor.svelte';
  import JobFacts from './JobFacts.svelte';
  import JobLogs from './JobLogs.svelte';
  import { hasLostWorker, stateWord, summarize, toneOfJob } from './jobSummary';
  import { readJob } from './removed';
  import SavedCopyLink from './SavedCopyLink.svelte';

  let { id, onclose }: { id: string; onclose: () => void } = $props();

  const detail = new Detail<JobDetail>();
  const fetchJob = () => readJob(id);
  const whole = (part: JobPart) => (plain: boolean) => {
    if (detail.value?.row.removed?.copy && part === 'data') return ask({ type: 'savedCopyData', id });
    const seq = detail.value?.row.removed?.seq;
    return seq && part === 'data' ? ask({ type: 'addData', seq, plain }) : ask({ type: 'jobData', id, part, plain });
  };

  const job = $derived(detail.value);
  /** Whether a value of a removed job was too large for the add log. */
  const isLost = (value: Text) => !!job?.row.removed && !value.complete && value.text === '';
  /** The section that each value of the URL's `tab` parameter opens. */
  const SECTIONS: Record<string, string> = {
    Flow: 'jobs.flowTree',
    Logs: 'jobs.logLines',
    Raw: 'jobs.rawData',
  };
  $effect(() => {
    const section = SECTIONS[route.place.params.tab ?? ''];
    if (section) untrack(() => setUnfolded(section, true));
  });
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
  /** A job in these states needs no action. */
  const QUEUED: JobRow['state'][] = ['waiting', 'prioritized', 'waiting-children'];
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
  {const value = $derived(job?.notLoaded.find((one) => one.part === part))}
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

<Drawer label="Job {visible(shownId)}" testid="jobs" gone={detail.gone} {onclose}>
  {#snippet title()}
    <div class="pair">
      {#if name}<span class="subject cut name" title={name} data-testid="jobs.name">{name}</span>{/if}
      <span>
        {name ? 'job' : 'Job'}
        <span class={['subject', { long: !name && shownId.length > 30 }]} data-testid="jobs.id">
          <Ident text={shownId} max={name ? 20 : 72} strong />
        </span>
      </span>
      <CopyButton text={shownId} what="the job ID" /><InQueue queue={job?.row.queue} />
    </div>
  {/snippet}

  {#if detail.gone}
    <Outcome tone="gray" icon="trash" title={job ? 'Removed' : 'Not found'} testid="jobs.gone">
      <p role="status">
        {job ? 'This job no longer exists. Its last known data is shown below.' : 'No job has this ID.'}
      </p>
      <SavedCopyLink {id} />
    </Outcome>
  {:else if detail.error}
    <p class="callout tone-danger notice" role="alert">{detail.error}</p>
  {/if}
  {#if job}
    {const row = $derived(job.row)}
    <!-- An edit does not help a failed job that cannot be retried. -->
    {const rerun = $derived(row.state === 'failed' ? ['replay', 'edit'] : ['edit', 'replay'])}
    {const error = $derived(
      blocker?.error ?? (row.state === 'completed' || row.state === 'active' ? undefined : job.errors[0]),
    )}
    <div class={{ past: !live.connected }}>
      {#if !detail.gone}
        <Outcome
          tone={blocker ? 'danger' : toneOfJob(row)}
          icon={stateWord(row).icon}
          title={blocker?.title ?? stateWord(row).text}
          testid="jobs.answer"
        >
          <Brief
            parts={{ 'jobs.reason': blocker?.text ?? summarize(row) }}
            fold="jobs.moreReason"
            links={jobLinks(blocker?.id, blocker?.name)}
          />
          {#if error}<ErrorCard {error} attemptsMax={blocker ? null : row.attemptsMax} />{/if}
          {#if row.progress}<p class="t2 num">Progress: {visible(row.progress)}</p>{/if}
          {#if job.note}<p class="warn" data-testid="jobs.job.note"><Sentence text={job.note} /></p>{/if}
        </Outcome>
        <DrawerActions
          testid="jobs"
          actions={[RETRY_CHILD, ...JOB_ACTIONS]}
          prefer={isEditing ? [] : ['retryChild', 'retry', 'promote', 'return', ...rerun, 'replayFlow', 'bringBack']}
          {row}
          can={job.can}
          isHighlighted={row.state === 'active' ? hasLostWorker(row) : !!blocker?.id || !QUEUED.includes(row.state)}
        />
      {/if}
      {#key row.id}
        {#if !detail.gone && !isEditing}
          <History {...historyOf(job)} now={job.now} hrefOf={(seq) => hrefTo('adds', { open: String(seq) })} />
        {/if}
        <section class="story-section">
          <div class="story-head"><h3>Payload</h3></div>
          {#if isEditing}
            <JobEditor {job} ondone={() => (editing.id = null)} />
          {:else}
            <Payload
              text={job.data}
              what="the payload"
              testid="jobs.data"
              file="job-data.json"
              whole={isLost(job.data) ? undefined : whole('data')}
            />
          {/if}
          {#if job.result}
            <h3>Result</h3>
            <Payload
              text={job.result}
              what="the result"
              testid="jobs.result"
              file="job-result.json"
              whole={isLost(job.result) ? undefined : whole('result')}
            />
          {/if}
          {@render large('errors', 'Errors', 'the errors')}
          {@render large('options', 'Options', 'the options')}
          {@render large('progress', 'Progress', 'the progress')}
        </section>
        {#if job.inFlow}
          <Fold testid="jobs.flowTree" label="Flow">
            {#if isUnfolded('jobs.flowTree')}
              {#await import('./FlowTree.svelte') then { default: FlowTree }}<FlowTree {id} />{:catch}<p class="t2">
                  Could not load the flow. Reload the page.
                </p>{/await}
            {/if}
          </Fold>
        {/if}
        {#if !row.removed?.copy}
          <Fold testid="jobs.logLines" label="Logs ({job.logs.length})">
            <JobLogs logs={job.logs} />
            {@render large('logs', 'Full log', 'the log')}
          </Fold>
        {/if}
        <Fold testid="jobs.details" label={row.key ? 'Options, key and times' : 'Options and times'}>
          <JobFacts {job} />
        </Fold>
        <Fold testid="jobs.rawData" label="Raw data">
          {#if isUnfolded('jobs.rawData')}
            <div class="raw">
              <Payload text={job.raw} what="the job record" testid="jobs.raw" file="job.json" whole={whole('record')} />
            </div>
          {/if}
        </Fold>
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
</style>

<!-- @component One job in full. The actions are those the broker says are possible; the others say why not. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import type { JobPart } from '../bindings/JobPart';
  import ActionButtons from '../components/ActionButtons.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Drawer from '../components/Drawer.svelte';
  import Ident from '../components/Ident.svelte';
  import Moment from '../components/Moment.svelte';
  import Payload from '../components/Payload.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import FlowTree from '../jobs/FlowTree.svelte';
  import { JOB_ACTIONS, asking } from '../jobs/jobActions.svelte';
  import JobEditor from '../jobs/JobEditor.svelte';
  import JobOverview from '../jobs/JobOverview.svelte';
  import JobQuestions from '../jobs/JobQuestions.svelte';
  import ReplayJob from '../jobs/ReplayJob.svelte';
  import { supports } from '../lib/capabilities';
  import { Detail } from '../lib/detail.svelte';
  import { visible, visibleLines } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go, plainId, route, setParams } from '../lib/route.svelte';
  import { STATES } from '../lib/words';

  let { id, grab, onclose }: { id: string; grab: boolean; onclose: () => void } = $props();

  const TABS = ['Overview', 'Flow', 'Data', 'Result', 'Timeline', 'Logs', 'Raw'];
  /** These have a question of their own beside the button. */
  const BUTTONS = JOB_ACTIONS.filter(
    (action) => !['retry', 'promote', 'fail', 'remove', 'key', 'adds'].includes(action.id),
  );
  const detail = new Detail<Awaited<ReturnType<typeof fetchJob>>>();
  const fetchJob = () => ask({ type: 'job', id });
  const whole = (part: JobPart) => (plain: boolean) => ask({ type: 'jobData', id, part, plain });

  const job = $derived(detail.value);
  /** As it is shown, where that is all of it: in lines instead of one. */
  const dataToEdit = async () => (job?.data.complete ? job.data.text : (await whole('data')(true)).text);
  const row = $derived(job?.row ?? null);
  const hasErrors = $derived(!!job && (job.errors.length > 0 || job.notLoaded.some((one) => one.part === 'errors')));
  const tabs = $derived(TABS.filter((name) => name !== 'Flow' || job?.inFlow));
  const tab = $derived(tabs.find((name) => name === route.place.params.tab) ?? 'Overview');

  let logFilter = $state('');
  const logs = $derived(
    (job?.logs ?? []).filter((line) => line.text.toLowerCase().includes(logFilter.trim().toLowerCase())),
  );

  $effect(() => {
    void id;
    void detail.load(fetchJob, true);
  });
  // A question belongs to the job it was asked about.
  $effect(() => {
    if (asking.id !== id) asking.what = null;
  });
  $effect(() => () => (asking.what = null));
  followPulse(500, () => void detail.load(fetchJob, false));

  function tabLabel(name: string): string {
    if (name === 'Data') return 'Payload';
    return name === 'Result' && hasErrors ? 'Errors' : name;
  }

  function tabCount(name: string): number {
    if (name === 'Logs') return job?.logs.length ?? 0;
    return name === 'Result' ? (job?.errors.length ?? 0) : 0;
  }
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

<Drawer label="Job {visible(plainId(id))}" testid="jobs" {grab} {onclose}>
  {#snippet title()}
    <div class="head">
      <h2 data-testid="jobs.id"><Ident text={plainId(id)} max={120} strong /></h2>
      <CopyButton text={plainId(id)} what="the job ID" />
    </div>
    {#if row}
      <div class="t2 cut line">
        <WordMark word={STATES[row.state]} /> <span class="cut">Queue: <code title={row.queue}>{row.queue}</code></span>
        {#if row.name}<span class="cut">Name: <code title={visible(row.name)}>{visible(row.name)}</code></span>{/if}
      </div>
    {/if}
  {/snippet}

  {#if detail.gone}
    <p class="note t2" role="status" data-testid="jobs.gone">
      {job ? 'This job no longer exists. Its last known state is shown below.' : 'No job has this ID.'}
    </p>
  {:else if detail.error}
    <p class="note bad">{detail.error}</p>
  {/if}
  {#if job && row}
    {#if !detail.gone}
      <div class="row-buttons actions">
        <JobQuestions {job} changing />
        <ActionButtons testid="jobs" actions={BUTTONS} {row} can={job.can} />
        {#if !supports('addLog') && supports('replay')}
          <ReplayJob {id} reason={job.can.find((one) => one.action === 'replay')?.reason ?? null} read={dataToEdit} />
        {/if}
        <JobQuestions {job} changing={false} />
      </div>
    {/if}
    <div class:past={detail.gone || !live.connected}>
      {#key row.id}
        <Tabs.Root value={tab} onValueChange={(next) => setParams({ tab: next === 'Overview' ? '' : next })}>
          <Tabs.List class="tabs tight" aria-label="Job details">
            {#each tabs as name (name)}
              {@const n = tabCount(name)}
              <Tabs.Trigger value={name} class="tab" data-testid="jobs.tab.{name.toLowerCase()}">
                {tabLabel(name)}{#if n > 0}<span class="t3 num">&nbsp;{n}</span>{/if}
              </Tabs.Trigger>
            {/each}
          </Tabs.List>

          <Tabs.Content value="Overview"
            ><JobOverview {job} />{@render large('options', 'Options', 'the options')}{@render large(
              'progress',
              'Progress',
              'the progress',
            )}</Tabs.Content
          >
          {#if job.inFlow}<Tabs.Content value="Flow"
              >{#if tab === 'Flow'}<FlowTree {id} />{/if}</Tabs.Content
            >{/if}
          <Tabs.Content value="Data">
            <div class="part">
              {#if asking.what === 'edit'}
                <JobEditor {job} ondone={() => (asking.what = null)} />
              {:else}<Payload
                  text={job.data}
                  what="the payload"
                  testid="jobs.data"
                  file="job-data.json"
                  whole={whole('data')}
                />{/if}
            </div>
          </Tabs.Content>
          <Tabs.Content value="Result">
            {#if job.result}<h3>Result</h3>
              <Payload
                text={job.result}
                what="the result"
                testid="jobs.result"
                file="job-result.json"
                whole={whole('result')}
              />{/if}
            {#each job.errors as error (error.attempt)}
              <h3 class="num">
                Attempt {error.attempt}{#if error.at !== null}, <Moment at={error.at} log />{/if}
              </h3>
              <div class="head">
                <p class="bad wrap" data-testid="jobs.failure"><code>{visibleLines(error.message)}</code></p>
                <CopyButton text={error.message} what="the error" />
              </div>
              {#if error.stack}
                <Payload
                  text={{ text: visibleLines(error.stack), bytes: error.stack.length, complete: true }}
                  what="the stack trace"
                />
              {/if}
            {/each}
            {@render large('errors', 'Errors', 'the errors')}
            {#if !job.result && !hasErrors}<p class="note t2">No result or error yet.</p>{/if}
          </Tabs.Content>
          <Tabs.Content value="Timeline">
            <ol class="timeline" data-testid="jobs.timeline">
              {#each job.timeline as entry, i (i)}
                <li>
                  <span class="t3"><Moment at={entry.at} log /></span> <b>{entry.label}</b>
                  {#if entry.addSeq !== null}
                    {@const seq = entry.addSeq}
                    <button class="link num" type="button" onclick={() => go('adds', { open: String(seq) })}
                      >by add #{seq}</button
                    >
                  {/if}
                  {#if entry.text}<div class="t2 wrap"><Sentence text={entry.text} /></div>{/if}
                </li>
              {/each}
            </ol>
          </Tabs.Content>
          <Tabs.Content value="Logs">
            {@render large('logs', 'Full log', 'the log')}
            {#if job.logs.length === 0}<p class="note t2">No logs for this job.</p>
            {:else}
              <input
                class="field find"
                type="text"
                placeholder="Search logs"
                aria-label="Search logs"
                data-testid="jobs.logs.find"
                bind:value={logFilter}
              />
              {#if logs.length === 0}<p class="note t2">No matching lines.</p>{/if}
            {/if}
            <ol class="logs mono" data-testid="jobs.logs">
              {#each logs as line, i (i)}
                <li class="wrap">
                  {#if line.at !== null}<span class="t3"><Moment at={line.at} log /></span>{/if}
                  {#if line.level}<span class="t2">{visible(line.level)}</span>{/if}
                  {visibleLines(line.text)}
                </li>
              {/each}
            </ol>
          </Tabs.Content>
          <Tabs.Content value="Raw"
            ><div class="part">
              <Payload text={job.raw} what="the job record" testid="jobs.raw" file="job.json" whole={whole('record')} />
            </div></Tabs.Content
          >
        </Tabs.Root>
      {/key}
    </div>
  {/if}
</Drawer>

<style>
  .head {
    display: flex;
    align-items: center;
    gap: 2px;
  }
  .head h2 {
    font-size: 13px;
  }
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 2px 12px;
  }
  .note {
    margin-top: 10px;
  }
  .actions {
    margin-top: 10px;
  }
  .past {
    opacity: 0.6;
  }
  .part {
    margin-top: 10px;
  }
  .part :global(pre[data-testid='jobs.raw']) {
    max-height: none;
  }
  .find {
    width: 100%;
    margin-top: 10px;
  }
  .wrap {
    overflow-wrap: anywhere;
    white-space: pre-wrap;
  }
  ol {
    margin: 10px 0 0;
    padding: 0;
    list-style: none;
  }
  .timeline {
    border-left: 2px solid var(--line);
    padding-left: 10px;
  }
  .timeline li {
    padding: 3px 0;
  }
  .logs li {
    padding: 2px 0;
    border-bottom: 1px solid var(--line);
  }
</style>

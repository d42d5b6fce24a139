<!-- @component Writes an add, predicts its decision and sends it. The draft is kept when the dialog closes. -->
<script lang="ts">
  import { tick, untrack } from 'svelte';
  import type { DryRun } from '../bindings/DryRun';
  import type { NewAdd } from '../bindings/NewAdd';
  import ActionButton from '../components/ActionButton.svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import ConnectionLabel from '../components/ConnectionLabel.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { Choice } from '../controls/choice';
  import Modal from '../controls/Modal.svelte';
  import Segmented from '../controls/Segmented.svelte';
  import { jobChange, previewJobChange } from '../jobs/jobChanges';
  import { unblocking } from '../keys/unblock.svelte';
  import { runConfirmed, said, type Perform } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { supports } from '../lib/capabilities';
  import { composer, type ComposerTab } from '../lib/composer.svelte';
  import { count, plural } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { mayChange } from '../lib/places.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import CodeTab from './CodeTab.svelte';
  import JobForm from './JobForm.svelte';
  import JsonTab from './JsonTab.svelte';
  import Prediction from './Prediction.svelte';
  import RunPill from './RunPill.svelte';
  import SeriesFields from './SeriesFields.svelte';

  const TABS: Choice<ComposerTab>[] = [
    { value: 'form', label: 'Form' },
    { value: 'json', label: 'JSON' },
    { value: 'code', label: 'Code' },
  ];
  /** A series of more adds than this needs a confirmation. */
  const CONFIRM_ABOVE = 100;
  /** The plan of an add that deletes nothing, which is all that may be sent without a prediction. */
  const NO_LOSSES = 'none';
  /** Fits the form and the longest prediction. A fixed height keeps the buttons in place when the prediction arrives. */
  const HEIGHT_PX = 740;

  const target = currentTarget();
  let isConfirming = $state(false);
  let isSending = false;
  let sendButton = $state<HTMLElement>();
  let body = $state<HTMLElement>();
  let prediction = $state<{
    confirm: (add: NewAdd, ready?: () => Promise<boolean>) => Promise<boolean>;
    refresh: (add: NewAdd) => Promise<unknown>;
  }>();

  /** Where no job can be added, the dialog only generates code. */
  const canSend = $derived(supports('addJobs') && !live.readOnly);
  const { isReplay, original } = $derived(composer);
  const isSeries = $derived(composer.times > 1 && supports('loadRuns', composer.draft.queue));
  const problem = $derived(Object.values(composer.problems)[0]);
  const title = $derived(!canSend ? 'Generate code to add a job' : isReplay ? 'Replay add' : 'Add job');
  const { blockingKey, blockingJob, isSafeToUnblock } = $derived<Partial<DryRun>>(
    (isReplay && !isSeries && !problem && composer.dry) || {},
  );
  /** What has to happen before the replay can create a job. */
  const wayOut = $derived(blockingJob ? 'remove' : blockingKey && 'release');
  const verb = $derived.by(() => {
    if (wayOut) return `${blockingJob ? 'Remove job' : 'Release key'} and replay…`;
    if (isSeries) return `${isReplay ? 'Replay' : 'Add'} ${count(composer.times)} times`;
    return isReplay ? 'Replay' : 'Add job';
  });

  function focus(): void {
    if (composer.ready) beginAt(sendButton);
    else (body?.querySelector<HTMLElement>('input:enabled, button:enabled, [tabindex="0"]') ?? body)?.focus();
  }

  /** With `anyway`, a blocked replay is sent as the duplicate that it is. */
  async function submit(anyway = false): Promise<void> {
    await composer.parsed;
    if (!composer.open) return;
    if (problem || !canSend || !live.canAct || isConfirming || isSending) return;
    if (isSeries && composer.times > CONFIRM_ABOVE) isConfirming = true;
    else {
      isSending = true;
      await runConfirmed(target, isSeries ? startRun : (send) => sendAsPredicted(send, anyway));
      isSending = false;
    }
  }

  async function startRun(send: Perform): Promise<void> {
    const { times, gapMs, connections } = composer;
    const add = composer.request;
    if (!(await prediction?.confirm(add, mayChange))) return;
    const started = await send({ type: 'startRun', add, times, gapMs, connections }, 'ok');
    if (started?.ok) composer.follow(true);
  }

  async function sendAsPredicted(send: Perform, anyway: boolean): Promise<void> {
    const add = composer.request;
    // The confirmation of a way out asks for write access itself.
    if (!(await prediction?.confirm(add, wayOut && !anyway ? undefined : mayChange))) return;
    const plan = composer.dry?.plan;
    const replay = (next: Perform) => sendUnblocked(next, plan);
    if (anyway || !wayOut) await sendOnce(send, add, plan);
    else if (blockingJob) {
      previewJobChange('remove', blockingJob, undefined, replay);
    } else if (blockingKey) {
      const release = await ask({ type: 'releasePreview', queue: blockingKey.queue, key: blockingKey.key });
      Object.assign(unblocking, { what: 'release', release, replay });
    }
  }

  /** If the add is still blocked, for example by a key as well as a job ID, the dialog stays open with the next way out. */
  async function sendUnblocked(send: Perform, plan: string | undefined): Promise<void> {
    const add = composer.request;
    await prediction?.refresh(add);
    if (!wayOut) await sendOnce(send, add, plan);
  }

  async function askToReplace(job: string): Promise<void> {
    const add = { ...composer.request, replace: true };
    const { replaces, plan, why } = await ask({ type: 'dryRun', ...add });
    if (replaces !== job) throw new Error(`The job cannot be replaced. ${why}`);
    if (composer.open)
      Object.assign(unblocking, { what: 'replace', job, replay: (send: Perform) => sendOnce(send, add, plan) });
  }

  /** After a refusal, the edited payload stays in the dialog. */
  async function sendOnce(send: Perform, add: NewAdd, plan = NO_LOSSES): Promise<void> {
    const { edition } = composer;
    const result = await send({ type: 'sendAdd', ...add, plan });
    if (edition !== composer.edition) return;
    if (result?.ok) await close();
    // The refusal is the error to show. If this prediction fails too, the next one reports why.
    else await prediction?.refresh(composer.request).catch(() => null);
  }

  /** Closes any confirmation first, so that the focus returns through this dialog to where it came from. */
  async function close(): Promise<void> {
    unblocking.what = jobChange.pending = null;
    await tick();
    composer.open = false;
  }

  function submitByKey(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey) || !composer.open) return;
    if (!(event.target instanceof Node) || !body?.closest('[role="dialog"]')?.contains(event.target)) return;
    event.preventDefault();
    event.stopPropagation();
    if (!event.repeat && !(isReplay && composer.dry?.warning)) void submit();
  }
</script>

<svelte:window onkeydowncapture={submitByKey} />

<Modal
  bind:open={composer.open}
  {title}
  testid="composer"
  width={isReplay ? 700 : 620}
  height={canSend ? HEIGHT_PX : undefined}
  hasEdits={isReplay && JSON.stringify(composer.request) !== JSON.stringify(original?.add)}
  {focus}
>
  <div class="views">
    <Segmented
      label="Editor view"
      testid="composer.tab"
      options={TABS.filter(({ value }) => value !== 'json' || composer.tab === 'json' || canSend)}
      bind:value={composer.tab}
    />
  </div>
  <div class="vstack fields" tabindex="-1" bind:this={body}>
    {#key composer.edition}
      {#if composer.tab === 'form'}<JobForm />
      {:else if composer.tab === 'json'}<JsonTab />
      {:else}<CodeTab />{/if}
    {/key}
  </div>
  <div class="vstack pinned">
    {#if canSend}
      <Prediction bind:this={prediction} />
      {#if supports('loadRuns', composer.draft.queue)}
        {#if composer.run}<div class="card"><RunPill /></div>{/if}
        {#key composer.edition}{#if !isReplay || untrack(() => isSeries)}<SeriesFields />{/if}{/key}
      {/if}
    {:else}
      <p class={problem ? 'bad' : 'sub'} role="status">{problem ?? 'Nothing is sent to the server.'}</p>
    {/if}
  </div>
  {#snippet footer()}
    <ConnectionLabel {target} />
    <button class="btn ghost" type="button" onclick={() => (composer.open = false)}>
      {canSend && !composer.run?.going ? 'Cancel' : 'Done'}
    </button>
    {#if canSend}
      {const replaceable = $derived(blockingKey?.replaceable)}
      {#if wayOut}<ActionButton testid="composer.send" run={() => submit(true)}>Replay anyway</ActionButton>{/if}
      {#if replaceable}<button
          class="btn primary"
          type="button"
          data-testid="replay.replace"
          onclick={() => said(askToReplace(replaceable))}
        >
          Replace the job…
        </button>{/if}
      <ActionButton
        kind={!wayOut || isSafeToUnblock ? 'primary' : undefined}
        bind:button={sendButton}
        testid={wayOut ? `replay.${wayOut}` : 'composer.send'}
        title="{verb} (Ctrl Enter)"
        can={problem ? { action: 'replay', allowed: false, reason: problem } : undefined}
        run={submit}
      >
        {verb}
      </ActionButton>
    {:else if composer.tab === 'form'}
      <button class="btn primary" type="button" onclick={() => (composer.tab = 'code')}>Show code</button>
    {/if}
  {/snippet}
</Modal>

<ConfirmDialog
  bind:open={isConfirming}
  title="Send {plural(composer.times, 'add')}"
  verb="Send {plural(composer.times, 'add')}"
  danger={false}
  testid="composer.confirm"
  run={startRun}
>
  <p>
    The adds are sent to <code>{composer.draft.queue}</code> over {plural(composer.connections, 'connection')}. The
    queue's workers will process any jobs that are created.
  </p>
  {#if composer.dry}<p class="gap">Expected for the first add: <Sentence text={composer.dry.why} /></p>{/if}
</ConfirmDialog>

<style>
  /* In the dialog's title bar, beside its Close button. */
  .views {
    position: absolute;
    top: 10px;
    right: 48px;
  }
  .fields {
    gap: var(--s3);
    outline: none;
  }
  /* Stays in view while the options above it scroll. */
  .pinned {
    position: sticky;
    bottom: calc(-1 * var(--s4));
    margin: calc(-1 * var(--s2)) calc(-1 * var(--s4)) calc(-1 * var(--s4));
    padding: var(--s2) var(--s4) var(--s3);
    border-top: 1px solid var(--line);
    background: var(--bg1);
  }
  .fields :global(:is(input, button, summary)) {
    scroll-margin-bottom: 140px;
  }
</style>

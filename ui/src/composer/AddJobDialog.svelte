<!-- @component Writes an add, predicts its decision and sends it. The draft is kept when the dialog closes. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { NewAdd } from '../bindings/NewAdd';
  import ActionButton from '../components/ActionButton.svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import ConnectionLabel from '../components/ConnectionLabel.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { Choice } from '../controls/choice';
  import Modal from '../controls/Modal.svelte';
  import Segmented from '../controls/Segmented.svelte';
  import UnblockButtons from '../keys/UnblockButtons.svelte';
  import { runConfirmed, type Perform } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { supports } from '../lib/capabilities';
  import { composer, type ComposerTab } from '../lib/composer.svelte';
  import { count, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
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
  /** Fits the form and the longest prediction. A fixed height keeps the buttons in place when the prediction arrives. */
  const HEIGHT_PX = 740;

  const target = currentTarget();
  let isConfirming = $state(false);
  let isSending = false;
  let sendButton = $state<HTMLElement>();
  let body = $state<HTMLElement>();
  let prediction = $state<{ confirm: (add: NewAdd) => Promise<boolean> }>();

  /** Where no job can be added, the dialog only generates code. */
  const canSend = $derived(supports('addJobs') && !live.readOnly);
  const { origin } = $derived(composer.draft);
  const isSeries = $derived(composer.times > 1 && supports('loadRuns'));
  const problem = $derived(Object.values(composer.problems)[0]);
  const title = $derived(!canSend ? 'Generate code to add a job' : origin === null ? 'Add job' : 'Edit and replay');
  const verb = $derived.by(() => {
    if (isSeries) return `${origin === null ? 'Add' : 'Replay'} ${count(composer.times)} times`;
    return origin === null ? 'Add job' : 'Replay';
  });

  function focus(): void {
    if (composer.ready) beginAt(sendButton);
    else body?.querySelector<HTMLElement>('input, button, [tabindex="0"]')?.focus();
  }

  async function submit(): Promise<void> {
    await composer.parsed;
    if (!composer.open) return;
    if (problem || !canSend || !live.canAct || isConfirming || isSending) return;
    if (isSeries && composer.times > CONFIRM_ABOVE) isConfirming = true;
    else {
      isSending = true;
      await runConfirmed(target, isSeries ? startRun : sendAsPredicted);
      isSending = false;
    }
  }

  async function startRun(send: Perform): Promise<void> {
    const { times, gapMs, connections } = composer;
    const add = $state.snapshot(composer.draft);
    if (!(await prediction?.confirm(add))) return;
    const started = await send({ type: 'startRun', add, times, gapMs, connections }, 'ok');
    if (started?.ok) composer.follow(true);
  }

  async function sendAsPredicted(send: Perform): Promise<void> {
    const add = $state.snapshot(composer.draft);
    if (await prediction?.confirm(add)) await sendOnce(send, undefined, add);
  }

  async function sendOnce(request: Perform, plan?: string, add = $state.snapshot(composer.draft)): Promise<void> {
    if ((await request({ type: 'sendAdd', ...add, ...(plan && { replace: true, plan }) }))?.ok) composer.open = false;
  }

  function submitByKey(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey) || !composer.open) return;
    if (!(event.target instanceof Node) || !body?.closest('[role="dialog"]')?.contains(event.target)) return;
    event.preventDefault();
    event.stopPropagation();
    if (!event.repeat) void submit();
  }
</script>

<svelte:window onkeydowncapture={submitByKey} />

<Modal bind:open={composer.open} {title} testid="composer" width={620} height={canSend ? HEIGHT_PX : undefined} {focus}>
  <div class="views">
    <Segmented
      label="Editor view"
      testid="composer.tab"
      options={TABS.filter(({ value }) => canSend || value !== 'json')}
      bind:value={composer.tab}
    />
  </div>
  <div class="vstack fields" bind:this={body}>
    {#key composer.edition}
      {#if composer.tab === 'form'}<JobForm />
      {:else if composer.tab === 'json'}<JsonTab />
      {:else}<CodeTab />{/if}
    {/key}
  </div>
  <div class="vstack pinned">
    {#if canSend}
      <Prediction bind:this={prediction} />
      {#if origin !== null && !isSeries && !problem && composer.dry?.blockingKey}
        <UnblockButtons held={composer.dry.blockingKey} replay={sendOnce} />
      {/if}
      {#if supports('loadRuns')}
        {#if composer.run}<div class="card"><RunPill /></div>{/if}
        {#key composer.edition}{#if origin === null || untrack(() => isSeries)}<SeriesFields />{/if}{/key}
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
      <ActionButton
        kind="primary"
        bind:button={sendButton}
        testid="composer.send"
        title="{verb} (Ctrl Enter)"
        can={problem ? { action: 'replay', allowed: false, reason: problem } : undefined}
        run={submit}>{verb}</ActionButton
      >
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

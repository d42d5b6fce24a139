<!-- @component Sends an add again on a connection, with an editable payload. -->
<script lang="ts">
  import type { JobsPreview } from '../bindings/JobsPreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { payloadError } from '../composer/formatJson';
  import UnblockButtons from '../keys/UnblockButtons.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { visible } from '../lib/format';
  import { plainId } from '../lib/route.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { HostError } from '../platform';
  import { previewReplay, replaying } from './remoteReplay';

  const preview = new Detail<JobsPreview>();
  const missing = $derived(preview.gone ? 'The job or add to replay no longer exists.' : null);
  const warning = $derived(missing ?? preview.error ?? preview.value?.note);
  /** A newer preview. Only its prediction is used, so that the plan remains the one whose warning was shown. */
  let latest = $state.raw<JobsPreview | null>(null);
  const prediction = $derived(preview.value && !missing ? (latest ?? preview.value).prediction : null);
  /** Whether the last confirmation sent nothing, because the add was no longer a duplicate. */
  let isOutdated = $state(false);
  /** The job that supplies the name and options, if the server did not record the add's own. */
  const job = $derived(preview.value?.sample[0]);
  const key = $derived(job ? job.key?.key : replaying.add?.idKind === 'key' && replaying.add.idText);
  /** The payload to send, or null for the one that the server has. A duplicate's payload is not the one that the job has. */
  const dataText = $derived.by(() => {
    const { add, text, originalText } = replaying;
    return text === originalText && (!job || !add || add.decision === 'created') ? null : text;
  });
  const invalid = $derived(dataText === null ? null : payloadError(dataText));

  $effect(() => {
    const { id, add } = replaying;
    latest = null;
    isOutdated = false;
    if (id !== null) void preview.load(() => previewReplay(id, add?.seq), true);
  });

  /** Returns false if the dialog was closed, or opened for another replay, during a request. */
  const isStillShown = (shown: JobsPreview | null): boolean => replaying.id !== null && preview.value === shown;

  async function predictAgain(): Promise<void> {
    const [{ id, add }, shown] = [replaying, preview.value];
    if (id === null) return;
    try {
      const found = await previewReplay(id, add?.seq, dataText);
      if (isStillShown(shown)) latest = found;
    } catch (reason) {
      if (!(reason instanceof HostError && reason.code === 'notFound')) throw reason;
      if (isStillShown(shown)) preview.gone = true;
    }
  }

  /** Sends the replay, unless it was shown as a duplicate and may now create a job. */
  async function confirm(send: Perform): Promise<void> {
    const [shown, wasDuplicate] = [preview.value, prediction?.isDuplicate ?? false];
    if (wasDuplicate) await predictAgain();
    if (!isStillShown(shown) || missing) return;
    isOutdated = wasDuplicate && !prediction?.isDuplicate;
    if (!isOutdated) await run(send, undefined, wasDuplicate);
  }

  /** Sends the replay, and closes the dialog if the server decided the add. After any other outcome, the edited payload stays. */
  async function run(send: Perform, replaces?: string, isDuplicate = false): Promise<void> {
    const [{ id, add }, shown] = [replaying, preview.value];
    if (id === null || !shown) return;
    const { plan } = shown;
    const result = await send({ type: 'replayJob', id, dataText, plan, replaces }, isDuplicate && 'notPossible');
    // A predicted duplicate is not an error.
    if (isDuplicate && result?.code === 'notPossible') toasts[result.jobId ? 'done' : 'error'](result.message);
    if (!isStillShown(shown)) return;
    if (result?.jobId) replaying.id = null;
    else {
      // A plan can be sent only once. Under a rule, the edited payload decides which job the next one names.
      await preview.load(() => previewReplay(id, add?.seq, dataText), false);
      latest = null;
    }
  }

  $effect(() => () => (replaying.id = null));
</script>

<ConfirmDialog
  bind:open={() => replaying.id !== null, (open) => open || (replaying.id = null)}
  title="Edit and replay"
  verb="Replay"
  danger={!!warning}
  closesItself
  off={missing ?? (preview.value ? invalid : (preview.error ?? 'Loading…'))}
  testid="jobs.replay.dialog"
  run={confirm}
>
  <div class="vstack">
    <p hidden={!preview.value}>
      The add uses {#if job}the name and options of job <code>{visible(plainId(job.id))}</code>{:else}its original name
        and options{/if}{#if key}, with key
        <code>{visible(key)}</code>{/if}.
    </p>
    {#if prediction}
      <p class:warn={isOutdated} role="status" data-testid="jobs.replay.prediction">
        {#if isOutdated}Nothing was added, because the prediction has changed.{/if}
        <Sentence text={prediction.why} />
      </p>
    {/if}
    <JsonEditor bind:value={replaying.text} label="Payload" testid="jobs.replay.data" />
    {#if invalid}<p class="bad" role="status" data-testid="jobs.replay.invalid">{invalid}</p>{/if}
    {#if warning}<p class="warn" data-testid="jobs.replay.warning"><Sentence text={warning} /></p>{/if}
    {#if prediction?.blockingKey && !invalid}<UnblockButtons held={prediction.blockingKey} replay={run} />{/if}
  </div>
</ConfirmDialog>

<style>
  /* Leaves room for a warning and an error in a small window. */
  div :global(.editor) {
    height: clamp(96px, 100vh - 500px, 280px);
  }
</style>

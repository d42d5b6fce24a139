<!-- @component Sends an add again on a connection, with an editable payload. -->
<script lang="ts">
  import type { JobsPreview } from '../bindings/JobsPreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import Sentence from '../components/Sentence.svelte';
  import UnblockButtons from '../keys/UnblockButtons.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { visible } from '../lib/format';
  import { plainId } from '../lib/route.svelte';
  import { previewReplay, replaying } from './remoteReplay';

  const preview = new Detail<JobsPreview>();
  const warning = $derived(preview.error ?? preview.value?.note);
  const held = $derived(preview.value?.blockingKey);
  /** The job that supplies the name and options, if the server did not record the add's own. */
  const job = $derived(preview.value?.sample[0]);
  const key = $derived(job ? job.key?.key : replaying.add?.idKind === 'key' && replaying.add.idText);

  $effect(() => {
    const { id, add } = replaying;
    if (id !== null) void preview.load(() => previewReplay(id, add?.seq), true);
  });

  async function run(send: Perform, replaces?: string): Promise<void> {
    const { id, add, text, originalText } = replaying;
    // A duplicate's payload is not the one that the job has.
    const isKnown = text === originalText && (!job || !add || add.decision === 'created');
    const plan = preview.value?.plan;
    if (id !== null && plan) await send({ type: 'replayJob', id, dataText: isKnown ? null : text, plan, replaces });
    replaying.id = null;
  }

  $effect(() => () => (replaying.id = null));
</script>

<ConfirmDialog
  bind:open={() => replaying.id !== null, (open) => !open && (replaying.id = null)}
  title="Edit and replay"
  verb="Replay"
  danger={!!warning}
  off={preview.value ? null : (preview.error ?? 'Loading…')}
  testid="jobs.replay.dialog"
  {run}
>
  <div class="vstack">
    <p hidden={!preview.value}>
      The add uses {#if job}the name and options of job <code>{visible(plainId(job.id))}</code>{:else}its original name
        and options{/if}{#if key}, with key
        <code>{visible(key)}</code>{/if}. {held
        ? 'The key is held, so this add will be deduplicated.'
        : 'Deduplication applies as usual.'}
    </p>
    <JsonEditor bind:value={replaying.text} label="Payload" testid="jobs.replay.data" />
    {#if warning}<p class="warn" data-testid="jobs.replay.warning"><Sentence text={warning} /></p>{/if}
    {#if held}<UnblockButtons {held} replay={run} />{/if}
  </div>
</ConfirmDialog>

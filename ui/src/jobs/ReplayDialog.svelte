<!-- @component Sends the add of a remote job again, with an editable payload. -->
<script lang="ts">
  import type { JobsPreview } from '../bindings/JobsPreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import Sentence from '../components/Sentence.svelte';
  import UnblockButtons from '../keys/UnblockButtons.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { visible } from '../lib/format';
  import { ask } from '../lib/live.svelte';
  import { plainId } from '../lib/route.svelte';
  import { replaying } from './remoteReplay';

  const preview = new Detail<JobsPreview>();
  const warning = $derived(preview.error ?? preview.value?.note);
  const held = $derived(preview.value?.blockingKey);
  const key = $derived(preview.value?.sample[0]?.key?.key);

  function load(id: string | null): void {
    if (id === null) return;
    void preview.load(() => ask({ type: 'jobsPreview', action: 'replay', jobs: { by: 'ids', ids: [id] } }), true);
  }

  $effect(() => load(replaying.id));

  async function run(send: Perform, replaces?: string): Promise<void> {
    const { id, text, ownText } = replaying;
    const plan = preview.value?.plan;
    if (id !== null && plan)
      await send({ type: 'replayJob', id, dataText: text === ownText ? null : text, plan, replaces });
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
    <p>
      The add uses the name and options of job <code>{visible(plainId(replaying.id ?? ''))}</code>{#if key}, with key
        <code>{visible(key)}</code>{/if}. {held
        ? 'The key is held, so this add will be deduplicated.'
        : 'Deduplication applies as usual.'}
    </p>
    <JsonEditor bind:value={replaying.text} label="Payload" testid="jobs.replay.data" />
    {#if warning}<p class="warn" data-testid="jobs.replay.warning"><Sentence text={warning} /></p>{/if}
    {#if held}<UnblockButtons {held} replay={run} />{/if}
  </div>
</ConfirmDialog>

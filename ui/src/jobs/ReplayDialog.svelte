<!-- @component Sends the add of a remote job again, with an editable payload. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import type { Perform } from '../lib/actions';
  import { replaying } from './remoteReplay';

  async function run(send: Perform): Promise<void> {
    const { id, text, ownText } = replaying;
    if (id !== null) await send({ type: 'replayJob', id, dataText: text === ownText ? null : text });
  }

  $effect(() => () => (replaying.id = null));
</script>

<ConfirmDialog
  bind:open={() => replaying.id !== null, (open) => !open && (replaying.id = null)}
  title="Edit and replay"
  verb="Replay"
  danger={false}
  testid="jobs.replay.dialog"
  {run}
>
  <div class="vstack">
    <p>The add uses this job's name, key and options. Deduplication applies as usual.</p>
    <JsonEditor bind:value={replaying.text} label="Payload" testid="jobs.replay.data" />
  </div>
</ConfirmDialog>

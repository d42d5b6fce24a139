<!-- @component Sends the add of a job at a place elsewhere again, with its data or others. It is decided upon like any other. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import { live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';

  interface Props {
    /** The job, whose options, key and name count. */
    id: string;
    /** Why that is not possible. */
    reason?: string | null;
    /** The data to begin with. */
    read: () => Promise<string>;
    /** Whether the job itself has these data. */
    own?: boolean;
  }
  let { id, reason = null, read, own = true }: Props = $props();

  let open = $state(false);
  let text = $state('');
  let before = '';
  const off = $derived(live.canAct ? reason : 'Not connected.');

  async function edit() {
    try {
      before = text = await read();
      open = true;
    } catch (failure) {
      toasts.error(failure instanceof Error ? failure.message : String(failure));
    }
  }
</script>

<button
  class="btn"
  type="button"
  aria-disabled={off !== null}
  title={off ?? undefined}
  data-testid="jobs.replay"
  onclick={() => off === null && void edit()}>Edit and replay…</button
>
<ConfirmDialog
  bind:open
  title="Replay add"
  verb="Send"
  danger={false}
  testid="jobs.replay.dialog"
  run={(send) => send({ type: 'replayJob', id, dataText: own && text === before ? null : text })}
>
  <p>The add uses this job's name, key and options. Deduplication applies as usual.</p>
  <JsonEditor bind:value={text} label="Payload" testid="jobs.replay.data" />
</ConfirmDialog>

<!-- @component Sends the add of a job at a place elsewhere again, with its data or others. It is decided upon like any other. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import { ask, live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';

  interface Props {
    /** The job, whose options, key and name count. */
    id: string;
    /** Why the job cannot be replayed. If omitted, the component reads the job to find out. */
    reason?: string | null;
    /** The data to begin with. */
    read: () => Promise<string>;
    /** Whether the job itself has these data. */
    own?: boolean;
  }
  let { id, reason, read, own = true }: Props = $props();

  let open = $state(false);
  let text = $state('');
  let before = '';
  let checked = $state<{ id: string; reason: string | null }>();
  const refusal = $derived(reason ?? (checked?.id === id ? checked.reason : null));
  const off = $derived(live.canAct ? refusal : 'Not connected.');

  // A prop can be invalidated without changing, which must not send another request.
  const unchecked = $derived(reason === undefined ? id : null);
  $effect(() => {
    const job = unchecked;
    if (job !== null) untrack(() => void check(job));
  });

  async function check(id: string) {
    try {
      const job = await ask({ type: 'job', id });
      checked = { id, reason: job.can.find((one) => one.action === 'replay')?.reason ?? null };
    } catch (error) {
      checked = { id, reason: error instanceof Error ? error.message : String(error) };
    }
  }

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

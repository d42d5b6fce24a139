<!-- @component Confirms a replay that releases a key or replaces a job. It outlives the replay dialog, which closes on success. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import type { Perform } from '../lib/actions';
  import { shortId } from '../lib/format';
  import ReleaseDialog from './ReleaseDialog.svelte';
  import { unblocking } from './unblock.svelte';

  const onclose = () => (unblocking.what = null);

  /** Closes even after an error, which the replay dialog then shows beside its new prediction. */
  async function replace(send: Perform): Promise<void> {
    await unblocking.replay(send);
    onclose();
  }
</script>

{#if unblocking.release}
  <ReleaseDialog
    open={unblocking.what === 'release'}
    preview={unblocking.release}
    replay={unblocking.replay}
    {onclose}
  />
{/if}
<ConfirmDialog
  bind:open={() => unblocking.what === 'replace', onclose}
  title="Replace job {shortId(unblocking.job)}?"
  verb="Replace the job"
  testid="replay.replace.dialog"
  run={replace}
>
  The job will be deleted, and the replay takes its place. Unless saved copies are off, the Removed tab keeps it.
</ConfirmDialog>

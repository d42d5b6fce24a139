<!-- @component The ways to make a replay create a job although its key is held. -->
<script lang="ts">
  import type { BlockingKey } from '../bindings/BlockingKey';
  import { said } from '../lib/actions';
  import { supports } from '../lib/capabilities';
  import { ask } from '../lib/live.svelte';
  import { unblocking, type Replay } from './unblock.svelte';

  let { held, replay }: { held: BlockingKey; replay: Replay } = $props();

  async function previewRelease(): Promise<void> {
    const release = await ask({ type: 'releasePreview', queue: held.queue, key: held.key });
    Object.assign(unblocking, { what: 'release', release, replay });
  }
</script>

<div class="row-buttons">
  {#if supports('release')}
    <button class="btn" type="button" data-testid="replay.release" onclick={() => said(previewRelease())}
      >Release key and replay…</button
    >
  {/if}
  {#if held.replaceable}
    <button
      class="btn"
      type="button"
      data-testid="replay.replace"
      onclick={() => Object.assign(unblocking, { what: 'replace', job: held.replaceable, replay })}
      >Replace the job…</button
    >
  {/if}
</div>

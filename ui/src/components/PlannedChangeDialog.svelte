<!-- @component Confirms a change to a flow, a schedule or saved jobs. It opens once its preview has loaded, and applies that preview's plan. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { Perform } from '../lib/actions';
  import { plannedChange, type PlannedChange } from '../lib/plannedChange.svelte';
  import ConfirmDialog from './ConfirmDialog.svelte';
  import DeletedJobs from './DeletedJobs.svelte';
  import Sentence from './Sentence.svelte';

  let { pending }: { pending: PlannedChange } = $props();

  const { title, verb, danger, isLocal = false, canBeSlow, testid, load } = untrack(() => pending);
  let loaded = $state.raw<Awaited<ReturnType<typeof load>> | null>(null);
  let refusal = $state<string | null>(null);
  /** A long preview opens the dialog before it has loaded. */
  let isSlow = $state(false);
  const SLOW_MS = 500;
  if (canBeSlow) setTimeout(() => (isSlow = true), SLOW_MS);
  const preview = $derived(loaded?.[0]);

  async function refresh(): Promise<void> {
    try {
      loaded = await load();
      refusal = null;
    } catch (reason) {
      refusal = reason instanceof Error ? reason.message : String(reason);
    }
  }

  async function run(send: Perform): Promise<void> {
    if (loaded) await send({ ...loaded[1], plan: preview?.plan ?? undefined });
  }

  void refresh();
</script>

<ConfirmDialog
  bind:open={() => loaded !== null || refusal !== null || isSlow, () => (plannedChange.pending = null)}
  {title}
  {verb}
  {danger}
  {isLocal}
  {testid}
  ready={!!preview && !danger && !refusal && !preview?.warning}
  off={refusal ?? (loaded ? null : 'Checking…')}
  {run}
  {refresh}
>
  <div class="vstack">
    {#if refusal}<p class="warn" data-testid="{testid}.refusal"><Sentence text={refusal} /></p>
    {:else if preview}
      <p><Sentence text={preview.text} /></p>
      {#each preview.warning?.split('\n') ?? [] as text, index (index)}<p class="warn"><Sentence {text} /></p>{/each}
      <DeletedJobs jobs={preview.deleted} total={preview.deletedTotal} />
    {:else}<p>Checking…</p>
    {/if}
  </div>
</ConfirmDialog>

<!-- @component Confirms the replay of many adds: what will be created, and what is left out. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { RecoveryPreview } from '../bindings/RecoveryPreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Ident from '../components/Ident.svelte';
  import QueueName from '../components/QueueName.svelte';
  import SampleList from '../components/SampleList.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { plural } from '../lib/format';
  import { ask } from '../lib/live.svelte';
  import { recovery, type PendingRecovery } from './recovery.svelte';

  let { pending }: { pending: PendingRecovery } = $props();

  const { adds, ondone } = untrack(() => pending);
  const preview = new Detail<RecoveryPreview>();
  let oldestFirst = $state(false);
  let hasOthers = $state(false);
  const shown = $derived(preview.value);
  const error = $derived(preview.gone ? 'Some of these adds have left the add log. Try again.' : preview.error);
  const verb = $derived(shown?.total ? `Replay ${plural(shown.total, 'add')}` : 'Replay adds');

  async function refresh(): Promise<void> {
    await preview.load(() => ask({ type: 'replayAddsPreview', adds, oldestFirst }), true);
    hasOthers ||= !!preview.value?.hasOthers;
  }

  async function run(send: Perform): Promise<void> {
    if (!shown) return;
    const result = await send({ type: 'replayAdds', adds, oldestFirst, plan: shown.plan });
    if (result?.ok) ondone?.();
  }

  void refresh();
</script>

<ConfirmDialog
  bind:open={() => true, () => (recovery.pending = null)}
  title={verb}
  {verb}
  danger={false}
  testid="recovery"
  off={error ?? (!shown ? 'Still checking.' : shown.total === 0 ? 'No adds to replay.' : null)}
  {run}
  {refresh}
>
  <div class="vstack">
    {#if error}<p class="warn" role="alert"><Sentence text={error} /></p>
    {:else if !shown}<p role="status">Checking each add…</p>
    {:else}
      <p data-testid="recovery.summary">{shown.summary.join(' ')}</p>
      {#each shown.warnings as text (text)}<p class="warn" data-testid="recovery.warning"><Sentence {text} /></p>{/each}
      {#if shown.total > 0}
        <div>
          <SampleList rows={shown.sample} total={shown.total} rowKey={(row) => String(row.seq)} columns="1.2fr 1fr 2fr">
            {#snippet row(row)}
              <Ident text={row.key} strong />
              <span class="t2 cut"><QueueName id={row.queue} /></span>
              <code class="t3 cut" title={row.dataPreview}>{row.dataPreview}</code>
            {/snippet}
          </SampleList>
        </div>
      {/if}
    {/if}
    {#if hasOthers}
      <label class="pair">
        <input type="checkbox" data-testid="recovery.oldest" bind:checked={oldestFirst} onchange={refresh} />
        Send the oldest instead. Repeat this to run every add in order.
      </label>
    {/if}
  </div>
</ConfirmDialog>

<!-- @component The question before many keys are released: what becomes of their owners and of the next adds, by state. What is
  sent are owners and generations as they were chosen; keys that changed meanwhile are left alone and named. -->
<script lang="ts">
  import { released } from '../adds/recovery.svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Ident from '../components/Ident.svelte';
  import QueueName from '../components/QueueName.svelte';
  import SampleList from '../components/SampleList.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { copyText, type Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural } from '../lib/format';
  import { ask, followPulse } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import { STATES } from '../lib/words';
  import { bulk } from './keyActions.svelte';

  let { ondone }: { ondone: () => void } = $props();

  const preview = new Detail<Awaited<ReturnType<typeof fetchPreview>>>();
  const fetchPreview = () => ask({ type: 'keysPreview', keys: bulk.keys! });
  let leaveOut = $state(false);
  /** Only the first preview knows which matching keys were left out. */
  let firstNote = $state<string | null>();
  /** Which keys; those that match are settled when the question is asked, so that nothing unseen is released. */
  let asked = $state.raw(bulk.keys);

  const seen = $derived(preview.value);
  const held = $derived(seen ? seen.keys.length - seen.changed : 0);
  const number = $derived(leaveOut ? held - (seen?.active ?? 0) : held);
  const verb = $derived(`Release ${plural(number, 'key')}`);

  $effect(() => {
    if (bulk.keys === null || bulk.keys === asked) return;
    asked = bulk.keys;
    leaveOut = false;
    void preview.load(fetchPreview, true).then(() => {
      const keys = preview.value?.keys;
      firstNote = preview.value?.note;
      if (!bulk.keys || !keys) return;
      bulk.keys = { by: 'refs', keys };
      // The state stores a proxy, which is not identical to the assigned object.
      asked = bulk.keys;
    });
  });
  followPulse(500, () => {
    if (bulk.keys?.by === 'refs') void preview.load(fetchPreview, false);
  });

  function copyKeys(): void {
    void copyText(seen?.keys.map((key) => key.key).join('\n') ?? '', 'keys');
  }

  async function run(send: Perform) {
    if (!seen) return;
    const keys = seen.keys.map(({ queue, key }): [string, string] => [queue, key]);
    const result = await send({ type: 'releaseKeys', keys: seen.keys, leaveOutActive: leaveOut });
    if (result) ondone();
    if (result?.ok) released.keys = keys;
  }
</script>

<ConfirmDialog
  bind:open={() => bulk.keys !== null, (open) => !open && (bulk.keys = null)}
  title={verb}
  {verb}
  off={!seen || bulk.keys?.by !== 'refs' ? 'Still counting.' : number === 0 ? 'No keys to release.' : null}
  testid="keys.bulk.dialog"
  {run}
>
  {#if preview.error}<p class="bad">{preview.error}</p>{/if}
  {#if seen}
    <ul data-testid="keys.bulk.groups">
      {#each seen.groups as group (group.owners)}
        <li class={['group', { warn: group.state === 'active', out: group.state === 'active' && leaveOut }]}>
          <span class="num"><WordMark word={{ ...STATES[group.state], text: group.owners }} /></span>
          <span>{group.next}</span>
          {#if group.state === 'active'}
            <button
              class="link"
              type="button"
              onclick={() => {
                bulk.keys = null;
                go('keys', { q: 'state:active' });
              }}
            >
              Show
            </button>
          {/if}
        </li>
      {/each}
    </ul>
    {#if seen.active > 0}
      <label class="leave">
        <input type="checkbox" data-testid="keys.bulk.leaveOut" bind:checked={leaveOut} />
        Skip keys held by active jobs
      </label>
    {/if}
    {#if seen.changed > 0}
      <p class="warn" data-testid="keys.bulk.changed">
        {count(seen.changed)} of the selected keys changed or expired and will be skipped.
      </p>
    {/if}
    {#if firstNote}<p class="warn">{firstNote}</p>{/if}
    {#if seen.outlook}<p>{seen.outlook}</p>{/if}
    <SampleList rows={seen.sample} total={held} rowKey={(row) => `${row.queue}/${row.key}`} columns="2.4fr 1fr 150px">
      {#snippet row(row)}
        <Ident text={row.key} strong /> <span class="t2 cut"><QueueName id={row.queue} /></span>
        <WordMark word={{ ...STATES[row.ownerState], text: `job ${STATES[row.ownerState].text}` }} />
      {/snippet}
    </SampleList>
    <p class="t3" hidden={held === 0}>
      {seen.undoable ? 'You can undo the release within 10 seconds.' : 'The keys cannot be restored.'}
      No jobs will be removed, so job IDs stay in use.
      <button class="link" type="button" data-testid="keys.bulk.copy" onclick={copyKeys}>Copy the keys</button>
    </p>
  {:else if !preview.error}<p>Counting…</p>{/if}
</ConfirmDialog>

<style>
  .group {
    display: grid;
    grid-template-columns: max(150px, 40%) 1fr auto;
    gap: 10px;
    padding: 2px 0;
  }
  .group :global(.cut) {
    white-space: normal;
  }
  .group.out {
    opacity: 0.5;
    text-decoration: line-through;
  }
  .leave {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 24px;
    margin-top: 6px;
    color: var(--text);
  }
  p {
    margin-top: 8px;
  }
</style>

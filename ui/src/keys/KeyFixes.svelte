<!-- @component The fixes for a key or job ID that blocks adds. The risk of the first is stated, if it has one. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { Diagnosis } from '../bindings/Diagnosis';
  import type { Fix } from '../bindings/Fix';
  import type { KeyDetail } from '../bindings/KeyDetail';
  import type { KeyRow } from '../bindings/KeyRow';

  import Sentence from '../components/Sentence.svelte';
  import { jobChangeAction, previewJobChange } from '../jobs/jobChanges';
  import { live } from '../lib/live.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import { plainText } from '../lib/textWidth';
  import { RELEASE } from './keyActions.svelte';

  interface Props {
    detail: KeyDetail;
    diagnosis: Diagnosis;
    /** The menu with the key's other actions. */
    menu: Snippet;
  }
  let { detail, diagnosis, menu }: Props = $props();

  const TEST_IDS = { release: 'release', remove: 'removeJob', retry: 'retryJob', 'retry-child': 'retryChild' };

  function actionOf({ action, job }: Fix): RowAction<KeyRow> {
    if (action === 'release') return RELEASE;
    return jobChangeAction(action === 'retry-child' ? 'retryChild' : action, (row, change) =>
      previewJobChange(change, job, row),
    );
  }

  /** The safe fix comes first. Of the others, a release can run a flow twice, and a removal destroys data. */
  const ORDER = ['retry-child', 'release', 'retry', 'remove'];
  const rank = ({ safe, action }: Fix) => (safe ? 0 : ORDER.length) + ORDER.indexOf(action);
  const fixes = $derived([...diagnosis.fixes].sort((first, second) => rank(first) - rank(second)));

  function refusalOf({ action }: Fix): string | null {
    if (action === 'release') return detail.release.allowed ? null : detail.release.reason;
    const status = detail.can.find((one) => one.action === action);
    return status?.allowed === false ? status.reason : null;
  }
</script>

<div data-testid="keys.fixes">
  <div class="row-buttons">
    {#each fixes as fix, at (fix.action)}
      {const { label, run } = $derived(actionOf(fix))}
      {#if live.canAct && !refusalOf(fix)}
        <button
          class={['btn', { primary: at === 0 && fix.safe, danger: fix.action === 'remove' && !fix.safe }]}
          type="button"
          title={plainText(fix.effect)}
          data-testid="keys.{TEST_IDS[fix.action]}"
          onclick={() => run?.(detail.row)}
        >
          {label}
        </button>
      {/if}
    {/each}
    {@render menu()}
  </div>
  {#each fixes as fix, at (fix.action)}
    {const refusal = $derived(refusalOf(fix))}
    {#if refusal || (at === 0 && ((!fix.safe && fix.action !== 'retry-child') || !live.canAct))}
      <p class="t2">
        <b>{actionOf(fix).label.replace('…', '')}:</b>
        {#if refusal}<span class="warn"><Sentence text={refusal} /></span>{:else}<Sentence text={fix.effect} />{/if}
      </p>
    {/if}
  {/each}
</div>

<style>
  .row-buttons {
    gap: var(--s2);
  }
  p {
    margin-top: var(--s2);
    overflow-wrap: anywhere;
  }
</style>

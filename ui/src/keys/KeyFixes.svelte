<!-- @component The fixes for a key or job ID that blocks adds, each with its effect, and the changes that prevent the problem. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { Diagnosis } from '../bindings/Diagnosis';
  import type { Fix } from '../bindings/Fix';
  import type { KeyDetail } from '../bindings/KeyDetail';
  import type { KeyRow } from '../bindings/KeyRow';
  import type { Trial } from '../bindings/Trial';
  import CopyButton from '../components/CopyButton.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { replayJob, tryOnAdd } from '../composer/replay';
  import TryIt from '../composer/TryIt.svelte';
  import Highlighted from '../controls/Highlighted.svelte';
  import { jobChangeAction, previewJobChange } from '../jobs/jobChanges';
  import { said } from '../lib/actions';
  import { supports } from '../lib/capabilities';
  import { live } from '../lib/live.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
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

  const lastAdd = $derived(supports('addLog') ? detail.lastAdds[0] : undefined);
  // A flow's parent cannot be replayed on its own.
  const canTry = $derived(
    detail.row.ownerState !== 'waiting-children' && (!!lastAdd || detail.row.ownerState !== 'gone'),
  );

  function tryChange(trial?: Trial): void {
    if (lastAdd) tryOnAdd(lastAdd, trial);
    else void said(replayJob({ id: detail.row.ownerId, queue: detail.row.queue }, trial));
  }

  function refusalOf({ action }: Fix): string | null {
    if (action === 'release') return detail.release.allowed ? null : detail.release.reason;
    const status = detail.can.find((one) => one.action === action);
    return status?.allowed === false ? status.reason : null;
  }
</script>

{#if fixes.length > 0}
  <ul class="card" data-testid="keys.fixes">
    {#each fixes as fix, at (fix.action)}
      {@const { label, icon = 'dots', run } = actionOf(fix)}
      {@const refusal = refusalOf(fix)}
      <li class="card-row vstack" data-action={fix.action}>
        <div class="hstack">
          {#if live.canAct && !refusal}
            <button
              class="btn"
              class:primary={at === 0 && fix.safe}
              class:danger={fix.action === 'remove' && !fix.safe}
              type="button"
              data-testid="keys.{TEST_IDS[fix.action]}"
              onclick={() => run?.(detail.row)}><Icon name={icon} size={16} />{label}</button
            >
          {:else}<b>{label.replace('…', '')}</b>{/if}
          {#if at === 0}{@render menu()}{/if}
        </div>
        <p class="t2">
          <Sentence text={fix.effect} />
        </p>
        {#if refusal}<p class="warn"><Sentence text={refusal} /></p>{/if}
      </li>
    {/each}
  </ul>
{:else}{@render menu()}{/if}
{#if diagnosis.prevention.length > 0}
  <h3>Prevention</h3>
  <div class="vstack">
    {#each diagnosis.prevention as change (change.code)}
      <div data-testid="keys.prevention">
        <p class="t2"><Sentence text={change.text} /></p>
        <div class="card hstack change">
          <span class="mono grow"><Highlighted text={change.code} language="typescript" /></span>
          {#if change.trial && canTry}<TryIt testid="keys.tryIt" run={() => tryChange(change.trial)} />{/if}
          <CopyButton text={change.code} what="the change" />
        </div>
      </div>
    {/each}
  </div>
{/if}

<style>
  p,
  .change {
    overflow-wrap: anywhere;
  }
  .change {
    margin-top: 6px;
    padding: 2px var(--s1) 2px var(--s3);
  }
</style>

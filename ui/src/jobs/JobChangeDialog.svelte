<!-- @component Confirms a change to one job. It opens once its preview has loaded, and applies that preview's plan. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { JobRow } from '../bindings/JobRow';
  import type { JobsPreview } from '../bindings/JobsPreview';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopiesNote from '../components/CopiesNote.svelte';
  import Ident from '../components/Ident.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { offerBlocked } from '../adds/recovery.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { middle, plural, shortId, visible } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask } from '../lib/live.svelte';
  import { isBullMq } from '../lib/queueId';
  import { plainId, route } from '../lib/route.svelte';
  import { JOB_CHANGES, jobChange, type PendingJobChange } from './jobChanges';

  let { pending }: { pending: PendingJobChange } = $props();

  interface Preview {
    job: JobRow;
    plan?: string;
    note?: string | null;
    copies?: JobsPreview['copies'];
  }

  const { change, jobId: id, keyRow, drawer, replay } = untrack(() => pending);
  const { can: action, label, danger = false, title, effect: describe, warning: warn } = JOB_CHANGES[change];
  const testid = `jobs.${change}`;
  const preview = new Detail<Preview>();
  const shown = $derived(preview.value);
  const refusal = $derived(preview.gone ? 'This job no longer exists.' : preview.error);
  const warning = $derived(shown && !(action === 'return' && shown.note) && warn?.(shown.job));

  async function fetchPreview(): Promise<Preview> {
    const { row, can } = await ask({ type: 'job', id });
    const status = can.find((one) => one.action === action);
    if (status?.allowed === false) throw new Error(status.reason ?? 'This action is not available right now.');
    // For bunqueue, this change has no plan. The broker refuses it unless the job's worker is still disconnected.
    if (action === 'return' && !route.place.at && !isBullMq(row.queue)) return { job: row };
    const planned = await ask({ type: 'jobsPreview', action, jobs: { by: 'ids', ids: [id] } });
    const { sample, plan, note, copies, possible } = planned;
    // Some refusals need a search of the queue, which only a plan makes.
    if (possible === 0 && note) throw new Error(note);
    return { job: sample[0] ?? row, plan, note, copies };
  }

  async function run(send: Perform): Promise<void> {
    const result = await send({ type: `${action}Job`, id, plan: shown?.plan }, replay && 'ok');
    // The replay dialog shows any error that follows.
    if (result?.ok) await replay?.(send).finally(close);
    if (result?.ok && !replay && action === 'remove') void offerBlocked({ exactly: { by: 'job', id } });
  }

  const refresh = () => preview.load(fetchPreview, false);
  const close = () => (jobChange.pending = null);

  void refresh();
  $effect(() => {
    if (route.place.params.open !== drawer) close();
  });
</script>

<ConfirmDialog
  bind:open={() => shown !== null || refusal !== null, close}
  title={title(middle(visible(shortId(plainId(id))), 34))}
  verb={label.replace('…', replay ? ' and replay' : '')}
  {danger}
  {testid}
  boxTestid="{testid}.dialog"
  ready={!refusal && !warning && !shown?.note && !shown?.copies?.isWarning && shown?.job.state !== 'active'}
  off={refusal}
  {run}
  {refresh}
>
  <div class="vstack">
    {#if refusal}<p class="warn" data-testid="{testid}.refusal"><Sentence text={refusal} /></p>
    {:else if shown}
      {const { job, note } = $derived(shown)}
      <p><Ident text={job.name} max={40} strong /> in queue <Ident text={queueText(job.queue)} max={40} strong /></p>
      <p>{describe(job)} <CopiesNote note={change === 'fail' ? undefined : shown.copies} /></p>
      {#if change === 'remove'}
        {#if job.key?.held}<p>The key <Ident text={job.key.key} max={40} /> will be released.</p>{/if}
        {#if keyRow?.kind === 'jobId'}<p>The next add with this ID creates a new job.</p>{/if}
        {#if keyRow?.collapsed}<p>{plural(keyRow.collapsed, 'past duplicate')} will not be replayed.</p>{/if}
      {/if}
      {#if warning}<p class="warn" data-testid="{testid}.warning">{warning}</p>{/if}
      {#if note}<p class="warn" data-testid="{testid}.note"><Sentence text={note} /></p>{/if}
      <!-- A failure saves the jobs that its note names. -->
      {#if change === 'fail' && shown.copies}<p><CopiesNote note={shown.copies} /></p>{/if}
    {/if}
  </div>
</ConfirmDialog>

<!-- @component What holds a queue's jobs back: how many run at once, how many start in a time, and its groups. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { perform, type Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { expectedDuration, formatDuration, parsedDuration, parseDuration } from '../lib/durations';
  import { brief, plural, visible } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { parseInteger } from '../lib/numbers';
  import { queueAsking } from './queueActions.svelte';

  const FIELD = { class: 'field num', inputmode: 'numeric', autocomplete: 'off', size: 8 } as const;
  const TESTID = 'queues.limits';

  const groups = new Detail<Awaited<ReturnType<typeof fetchGroups>>>();
  const fetchGroups = () => ask({ type: 'groups', queue: queueAsking.queue });
  let most = $state('');
  let max = $state('');
  let time = $state('');
  /** Whether the fields show the current limits. Until then they are empty, and confirming would remove the limits. */
  let isFilled = $state(false);

  const isOpen = () => queueAsking.what === 'limits';
  const isWrong = (text: string) => text !== '' && (parseInteger(text) ?? -1) < 0;
  const starts = $derived(parseInteger(max));
  const durationMs = $derived(parseDuration(time) ?? 0);
  const timeWrong = $derived(max !== '' && durationMs < 1);
  const wrong = $derived.by(() => {
    if (isWrong(most) || isWrong(max)) return 'Limits must be non-negative integers.';
    return timeWrong ? `Period: ${parseDuration(time) === 0 ? 'must be at least 1ms' : expectedDuration(time)}.` : null;
  });

  $effect(() => {
    if (isOpen()) open();
  });
  followPulse(1000, () => {
    if (isOpen()) void groups.load(fetchGroups, false);
  });

  function open() {
    isFilled = false;
    most = max = time = '';
    void groups.load(fetchGroups, true);
  }

  $effect(() => {
    const limits = groups.value?.limits;
    if (isFilled || !limits) return;
    most = String(limits.concurrency ?? '');
    max = String(limits.rate?.max ?? '');
    time = formatDuration(limits.rate?.durationMs ?? 1000);
    isFilled = true;
  });

  function set(send: Perform) {
    const rate = starts === null ? null : { max: starts, durationMs };
    return send({
      type: 'changeLimits',
      queue: queueAsking.queue,
      concurrency: parseInteger(most),
      rate,
    });
  }

  async function pause(group: string, paused: boolean) {
    await perform({ type: 'pauseGroup', queue: queueAsking.queue, group, paused });
    await groups.load(fetchGroups, false);
  }
</script>

<ConfirmDialog
  bind:open={
    isOpen,
    (open) => {
      if (!open) queueAsking.what = null;
    }
  }
  title={`Limits for queue "${queueAsking.queue}"`}
  verb={isFilled && most + max === '' ? 'Remove limits' : 'Set limits'}
  danger={false}
  off={isFilled ? wrong : (groups.error ?? 'Loading the current limits…')}
  testid="{TESTID}.dialog"
  run={set}
>
  <p>
    <label>
      Run at most <input
        {...FIELD}
        readonly={!isFilled}
        data-testid="{TESTID}.most"
        aria-invalid={isWrong(most)}
        bind:value={most}
      /> jobs at a time
    </label>
  </p>
  <p>
    <label>
      Start at most <input
        {...FIELD}
        readonly={!isFilled}
        data-testid="{TESTID}.max"
        aria-invalid={isWrong(max)}
        bind:value={max}
      /> jobs
    </label>
    <label>
      every <input
        {...FIELD}
        readonly={!isFilled}
        inputmode="text"
        data-testid="{TESTID}.time"
        aria-invalid={timeWrong}
        bind:value={time}
      />
    </label>
    <small class="t2 num">{parsedDuration(time)}</small>
  </p>
  <p>
    Leave a field empty for no limit. A limit of 0 stops jobs from starting.
    {#if groups.value?.limits.temporaryRate}A client has set a temporary rate limit. Setting limits clears it.{/if}
  </p>
  {#if wrong}<p class="bad" role="status">{wrong}</p>{/if}
  {#if groups.value?.rows.length}
    <table class="num" data-testid="{TESTID}.groups">
      <thead>
        <tr><th>Group</th><th>Waiting</th><th>Active</th><th>Limits</th><th><span class="sr">Actions</span></th></tr>
      </thead>
      <tbody>
        {#each groups.value.rows as row (row.name)}
          <tr data-group={row.name}>
            <td class="cut" title={visible(row.name)}>{visible(row.name)}</td>
            <td>{brief(row.waiting)}</td>
            <td>{brief(row.active)}</td>
            <td class="limits">{row.limits}</td>
            <td>
              {#if live.readOnly}{row.paused ? 'paused' : ''}
              {:else}
                <button
                  class="btn small"
                  type="button"
                  disabled={!live.canAct}
                  aria-label="{row.paused ? 'Resume' : 'Pause'} group {visible(row.name)}"
                  onclick={() => void pause(row.name, !row.paused)}
                >
                  {row.paused ? 'Resume' : 'Pause'}
                </button>
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
    {#if groups.value.total > groups.value.rows.length}
      <p>Showing the first {groups.value.rows.length} of {plural(groups.value.total, 'group')}.</p>
    {/if}
  {/if}
</ConfirmDialog>

<style>
  label input {
    margin: 0 4px;
  }
  p {
    margin-bottom: 8px;
  }
  table {
    width: 100%;
    border-collapse: collapse;
    overflow-wrap: normal;
  }
  th,
  td {
    max-width: 130px;
    padding: 4px 12px 4px 0;
    text-align: left;
  }
  .limits {
    max-width: none;
  }
  th {
    color: var(--text3);
    font: 500 var(--t-sm) var(--sans);
  }
  :is(th, td):last-child {
    padding-right: 0;
    text-align: right;
  }
</style>

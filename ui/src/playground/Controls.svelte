<!-- @component What one can do in a run: add into all lanes, and be the worker. -->
<script lang="ts">
  import type { WorkerAction } from '../bindings/WorkerAction';
  import type { WorkerSpec } from '../bindings/WorkerSpec';
  import Icon from '../components/Icon.svelte';
  import { visible } from '../lib/format';
  import { play } from './play.svelte';
  import { durations } from './strategies';

  /** What the next add carries; empty fields mean the scenario's own, and the version after the newest. */
  export interface NextAdd {
    v: string;
    key: string;
    queue: string;
  }
  let { next = $bindable(), onadd }: { next: NextAdd; onadd: () => void } = $props();

  const MOVES: { what: WorkerAction; label: string; keys: string; title: string }[] = [
    { what: 'pickUp', label: 'Pull', keys: 'W', title: 'Pull the next job (W)' },
    { what: 'complete', label: 'Complete', keys: 'C', title: 'Complete the oldest active job (C)' },
    { what: 'fail', label: 'Fail', keys: 'F', title: 'Fail the oldest active job (F)' },
    {
      what: 'kill',
      label: 'Crash worker',
      keys: '',
      title: 'Crash the worker. Its job stays active until the lock expires.',
    },
  ];
  const TAKES = [100, 300, 500, 800, 1_200, 1_500, 3_000, 5_000, 10_000];
  const LEASES = [2_000, 4_000, 5_000, 10_000, 30_000];
  const FAILS = [0, 1, 2, 3, 5];

  const worker = $derived(play.run?.scenario.worker);
  const payloads = $derived(play.run?.scenario.payloads ?? []);
  const lanes = $derived(play.run?.lanes ?? []);
  const reached = $derived(play.lane === null ? lanes : lanes.slice(play.lane, play.lane + 1));
  const held = $derived(reached.reduce((sum, lane) => sum + lane.held, 0));
  const ready = $derived(reached.reduce((sum, lane) => sum + lane.ready, 0));
  const can = (what: WorkerAction) => (what === 'pickUp' ? ready > 0 : held > 0);

  function set(change: Partial<WorkerSpec>) {
    if (worker) void play.setWorker({ ...worker, ...change });
  }
  const number = (event: { currentTarget: HTMLSelectElement }) => Number(event.currentTarget.value);
</script>

<div class="controls">
  <div class="group">
    <button class="btn primary" type="button" data-testid="playground.add" onclick={onadd}>
      <Icon name="plus" size={12} /> Add job <kbd>(Space)</kbd>
    </button>
    {#if payloads.length > 0}
      <label title="Choose an earlier payload to send an identical one.">
        payload
        <select data-testid="playground.payload" bind:value={next.v}>
          <option value="">next</option>
          {#each payloads as label, i (i)}<option value={String(i + 1)}>{visible(label)}</option>{/each}
        </select>
      </label>
    {:else}
      <label title="Payload version. Reuse a number to send an identical payload.">
        payload version
        <input
          class="v"
          inputmode="numeric"
          placeholder={String((play.run?.newestV ?? 0) + 1)}
          data-testid="playground.v"
          bind:value={next.v}
        />
      </label>
    {/if}
    <label>key <input placeholder={play.run?.scenario.key} data-testid="playground.key" bind:value={next.key} /></label>
    <label>
      queue <input placeholder={play.run?.scenario.queue} data-testid="playground.queue" bind:value={next.queue} />
    </label>
  </div>
  {#if worker}
    <div class="group" role="group" aria-label="Worker">
      <label title="Process jobs automatically. Turn this off to act as the worker yourself.">
        <input
          type="checkbox"
          checked={worker.auto}
          data-testid="playground.auto"
          onchange={(event) => set({ auto: event.currentTarget.checked })}
        />
        Run jobs automatically
      </label>
      {#if worker.auto}
        <label>
          run time
          <select value={String(worker.durationMs)} onchange={(event) => set({ durationMs: number(event) })}>
            {#each durations(TAKES, worker.durationMs) as { value, label } (value)}<option {value}>{label}</option
              >{/each}
          </select>
        </label>
        <label>
          failures
          <select value={String(worker.failEvery)} onchange={(event) => set({ failEvery: number(event) })}>
            {#each FAILS as every (every)}
              <option value={String(every)}>
                {every === 0
                  ? 'never'
                  : every === 1
                    ? 'always'
                    : `every ${every}${every === 2 ? 'nd' : every === 3 ? 'rd' : 'th'}`}
              </option>
            {/each}
          </select>
        </label>
      {/if}
      <label title="How long a job stays locked after the last heartbeat from its worker">
        lock timeout
        <select value={String(worker.leaseMs)} onchange={(event) => set({ leaseMs: number(event) })}>
          {#each durations(LEASES, worker.leaseMs) as { value, label } (value)}<option {value}>{label}</option>{/each}
        </select>
      </label>
      <div class="group">
        <span class="t2 where" data-testid="playground.where"
          >{play.lane === null ? 'all lanes' : `lane ${play.lane + 1}`}:</span
        >
        {#each MOVES as move (move.what)}
          <button
            class="btn"
            class:danger={move.what === 'kill'}
            type="button"
            title={move.title}
            disabled={!can(move.what)}
            data-testid="playground.{move.what}"
            onclick={() => play.work(move.what)}
            >{move.label}{#if move.keys}<kbd>({move.keys})</kbd>{/if}</button
          >
        {/each}
      </div>
    </div>
  {/if}
</div>

<style>
  .controls {
    flex: none;
    display: flex;
    flex-wrap: wrap;
    gap: 6px 20px;
    padding: 7px 12px;
    border-top: 1px solid var(--line);
  }
  .group {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px 9px;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 5px;
    color: var(--text2);
    white-space: nowrap;
  }
  input:not([type='checkbox']),
  select {
    height: 26px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text);
  }
  input:not([type='checkbox']) {
    width: 104px;
    padding: 0 6px;
  }
  input.v {
    width: 40px;
  }
  input[type='checkbox'] {
    width: 16px;
    height: 16px;
    margin: 0;
    accent-color: var(--accent);
  }
  kbd {
    font-size: 11px;
  }
  .where {
    margin-left: 4px;
  }
  @media (max-width: 1099px) {
    .controls .btn {
      padding: 3px 7px;
    }
    kbd {
      display: none;
    }
    .group {
      gap: 6px 7px;
    }
  }
</style>

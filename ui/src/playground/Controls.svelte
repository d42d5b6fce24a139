<!-- @component Inserts an add or a worker action at the current position, and sets up the worker. -->
<script lang="ts">
  import type { WorkerAction } from '../bindings/WorkerAction';
  import type { WorkerSpec } from '../bindings/WorkerSpec';
  import Icon from '../components/Icon.svelte';
  import Select from '../controls/Select.svelte';
  import { visible } from '../lib/format';
  import { nextVersion, withWorker } from './edits';
  import { play, START } from './play.svelte';
  import { durations } from './strategies';

  /** What the next add carries; empty fields mean the scenario's own, and the version after the newest. */
  export interface NextAdd {
    v: string;
    key: string;
    queue: string;
  }
  let { next = $bindable(), onadd }: { next: NextAdd; onadd: () => void } = $props();

  const MOVES: { what: WorkerAction; label: string; keys: string; title: string }[] = [
    { what: 'pickUp', label: 'Pull job', keys: 'W', title: 'Pull the next job (W)' },
    { what: 'complete', label: 'Complete', keys: 'C', title: 'Complete the oldest active job (C)' },
    { what: 'fail', label: 'Fail', keys: 'F', title: 'Fail the oldest active job (F)' },
    {
      what: 'kill',
      label: 'Crash worker',
      keys: '',
      title: 'Crash the worker. Its job stays active until the lock expires.',
    },
  ];
  const SPEEDS = [1, 2, 5].map((value) => ({ value, label: `${value}×` }));
  const LEASES = [2_000, 4_000, 5_000, 10_000, 30_000];
  const FAILS = [
    { value: 0, label: 'No failures' },
    { value: 1, label: 'Always fail' },
    { value: 2, label: 'Fail every 2nd' },
    { value: 3, label: 'Fail every 3rd' },
    { value: 5, label: 'Fail every 5th' },
  ];

  const worker = $derived(play.scenario?.worker);
  const payloads = $derived(play.run?.scenario.payloads ?? []);
  const lanes = $derived(play.run?.lanes ?? []);
  const reached = $derived(play.lane === null ? lanes : lanes.slice(play.lane, play.lane + 1));
  const held = $derived(reached.reduce((sum, lane) => sum + lane.held, 0));
  const ready = $derived(reached.reduce((sum, lane) => sum + lane.ready, 0));
  const can = (what: WorkerAction) => (what === 'pickUp' ? ready > 0 : held > 0);

  function set(change: Partial<WorkerSpec>) {
    if (play.scenario) play.edit(withWorker(play.scenario, change));
  }
</script>

<div class="controls">
  <div class="group">
    <button class="btn" type="button" data-testid="playground.add" onclick={onadd}>
      <Icon name="plus" /> Add job <kbd>Space</kbd>
    </button>
    {#if payloads.length > 0}
      <Select
        label="Payload"
        testid="playground.payload"
        options={[
          { value: '', label: 'New payload' },
          ...payloads.map((label, index) => ({ value: String(index + 1), label: visible(label) })),
        ]}
        bind:value={next.v}
      />
    {:else}
      <label title="Payload version. Reuse a number to send an identical payload.">
        Payload
        <input
          class="field v"
          inputmode="numeric"
          placeholder={String(play.scenario ? nextVersion(play.scenario) : 1)}
          data-testid="playground.v"
          bind:value={next.v}
        />
      </label>
    {/if}
    <label>
      Key <input
        class="field mono"
        placeholder={play.run?.scenario.key}
        data-testid="playground.key"
        bind:value={next.key}
      />
    </label>
    <label>
      Queue <input
        class="field mono"
        placeholder={play.run?.scenario.queue}
        data-testid="playground.queue"
        bind:value={next.queue}
      />
    </label>
    <div class="group">
      <button
        class="btn"
        type="button"
        title="Go to the start (0)"
        data-testid="playground.reset"
        onclick={() => play.seek(START)}
      >
        Rewind
      </button>
      <Select label="Speed" testid="playground.speed" options={SPEEDS} bind:value={play.speed} />
    </div>
  </div>
  {#if worker}
    <div class="group" role="group" aria-label="Worker">
      <label title="Process jobs automatically. Turn this off to act as the worker yourself.">
        <input
          type="checkbox"
          role="switch"
          checked={worker.auto}
          data-testid="playground.auto"
          onchange={(event) => set({ auto: event.currentTarget.checked })}
        />
        Run jobs automatically
      </label>
      {#if worker.auto}
        <Select
          label="Failures"
          testid="playground.failures"
          options={FAILS}
          placeholder="Fail 1 in {worker.failEvery}"
          bind:value={() => worker.failEvery, (failEvery) => set({ failEvery })}
        />
      {/if}
      <Select
        label="Lock timeout"
        testid="playground.lockTimeout"
        options={durations(LEASES, worker.leaseMs, 'Lock timeout ')}
        bind:value={() => worker.leaseMs, (leaseMs) => set({ leaseMs })}
      />
      <div class="group">
        <span class="t2 where" data-testid="playground.where">
          {play.lane === null ? 'All lanes' : `Lane ${play.lane + 1}`}:
        </span>
        {#each MOVES as move (move.what)}
          <button
            class={['btn', { danger: move.what === 'kill' }]}
            type="button"
            title={move.title}
            disabled={!can(move.what)}
            data-testid="playground.{move.what}"
            onclick={() => play.work(move.what)}
          >
            {move.label}{#if move.keys}<kbd>{move.keys}</kbd>{/if}
          </button>
        {/each}
      </div>
    </div>
  {/if}
</div>

<style>
  .controls {
    flex: none;
    display: grid;
    gap: 6px;
    padding: var(--s2) var(--s3) var(--s2) var(--s4);
    border-top: 1px solid var(--line);
    background: var(--bg2);
  }
  .group {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px var(--s2);
  }
  .group .group {
    margin-left: auto;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    color: var(--text2);
    white-space: nowrap;
  }
  label + label {
    margin-left: var(--s1);
  }
  .field {
    width: 112px;
  }
  .field.v {
    width: 52px;
  }
  @media (max-width: 1099px) {
    .controls {
      font-size: 12px;
    }
    .group {
      gap: 6px;
    }
    .group .group kbd {
      display: none;
    }
  }
</style>

<!-- @component The options of an add that are seldom set, in two groups that open by themselves when one of theirs is. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { NewAdd } from '../bindings/NewAdd';
  import { composer } from '../lib/composer.svelte';
  import { connectedSystem } from '../lib/system';
  import CheckField from './CheckField.svelte';
  import DurationField from './DurationField.svelte';
  import NumberField from './NumberField.svelte';
  import TextField from './TextField.svelte';

  const add = $derived(composer.draft);

  const MAX = Number.MAX_SAFE_INTEGER;
  const FLAGS = [
    ['lifo', 'lifo', 'Run the newest job first'],
    ['durable', 'durable', 'The job survives a power loss as well as a process crash'],
    ['removeOnComplete', 'remove on complete', 'Delete the job when it completes'],
    ['removeOnFail', 'remove on fail', 'Delete the job when it fails permanently'],
  ] as const;
  const STORED = [
    ['failParentOnFailure', 'fail parent on failure'],
    ['removeDependencyOnFailure', 'remove dependency on failure'],
    ['continueParentOnFailure', 'continue parent on failure'],
    ['ignoreDependencyOnFailure', 'ignore dependency on failure'],
  ] as const;
  const LISTS = [
    ['tags', 'Tags', 'Comma-separated tags'],
    ['dependsOn', 'Depends on', 'Comma-separated IDs of jobs that must complete first'],
    [
      'childrenIds',
      'Children',
      'Comma-separated IDs of child jobs. The job waits for a child only if it also depends on it',
    ],
  ] as const;

  const hasTiming = (of: NewAdd) =>
    [of.delayMs, of.priority, of.attempts, of.backoff, of.timeoutMs, of.jobTtlMs, of.stallTimeoutMs].some(
      (value) => value !== null,
    ) || FLAGS.some(([name]) => of[name]);
  const hasMore = (of: NewAdd) =>
    LISTS.some(([name]) => of[name].length > 0) ||
    STORED.some(([name]) => of[name]) ||
    [of.parentId, of.groupId, of.repeat, of.timestamp, of.debounceId, of.debounceTtl].some((value) => value !== null) ||
    [of.groupMaxSize, of.stackTraceLimit, of.keepLogs, of.sizeLimit].some((value) => value !== null);

  // Only as they are when the form opens: a group must not close under the hand that empties its last field.
  const timingOpen = untrack(() => hasTiming(add));
  const moreOpen = untrack(() => hasMore(add));

  const items = (text: string) =>
    text
      .split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '');
  let lists = $state(
    untrack(() => ({
      tags: add.tags.join(', '),
      dependsOn: add.dependsOn.join(', '),
      childrenIds: add.childrenIds.join(', '),
    })),
  );
</script>

<details open={timingOpen} data-testid="composer.timing">
  <summary>Timing and retries</summary>
  <div class="fields">
    <div class="line">
      <DurationField label="delay" name="delay" value={add.delayMs} onchange={(ms) => (add.delayMs = ms)} />
      <NumberField
        label="priority"
        name="priority"
        value={add.priority}
        min={-1_000_000}
        max={2_097_151}
        placeholder="0"
        hint={connectedSystem() === 'bullmq'
          ? 'Lower values run first'
          : 'Higher values run first. Within a group, lower values run first'}
        onchange={(n) => (add.priority = n)}
      />
      <NumberField
        label="attempts"
        name="maxAttempts"
        value={add.attempts}
        min={1}
        max={1000}
        placeholder="3"
        onchange={(n) => (add.attempts = n)}
      />
    </div>
    <div class="line">
      <DurationField
        label="backoff"
        name="backoff"
        value={add.backoff?.delayMs ?? null}
        placeholder="1s"
        onchange={(ms) => (add.backoff = ms === null ? null : { kind: null, ...add.backoff, delayMs: ms })}
      />
      {#if add.backoff}
        <label class="opt"
          >type
          <select
            data-testid="composer.backoff.type"
            value={add.backoff.kind ?? ''}
            onchange={(event) => {
              const kind = event.currentTarget.value as '' | 'fixed' | 'exponential';
              if (add.backoff) add.backoff = { ...add.backoff, kind: kind || null };
            }}
          >
            <option value="">default (exponential)</option>
            <option value="exponential">exponential</option>
            <option value="fixed">fixed</option>
          </select></label
        >
      {/if}
    </div>
    <div class="line">
      <DurationField
        label="timeout"
        name="timeout"
        value={add.timeoutMs}
        hint="Maximum duration of one attempt"
        onchange={(ms) => (add.timeoutMs = ms)}
      />
      <DurationField
        label="job TTL"
        name="ttl"
        value={add.jobTtlMs}
        hint="The job is discarded if no worker pulls it within this time"
        onchange={(ms) => (add.jobTtlMs = ms)}
      />
      <DurationField
        label="stall after"
        name="stallTimeout"
        value={add.stallTimeoutMs}
        hint="Time without a heartbeat before the job is considered stalled"
        onchange={(ms) => (add.stallTimeoutMs = ms)}
      />
    </div>
    <div class="line">
      {#each FLAGS as [name, label, hint] (name)}
        <CheckField {label} {name} {hint} checked={add[name]} onchange={(on) => (add[name] = on)} />
      {/each}
    </div>
  </div>
</details>

<details open={moreOpen} data-testid="composer.more">
  <summary>Advanced options</summary>
  <div class="fields">
    {#each LISTS as [name, label, hint] (name)}
      <TextField
        {label}
        {name}
        {hint}
        value={lists[name]}
        onchange={(text) => {
          lists[name] = text;
          add[name] = items(text);
        }}
      />
    {/each}
    <div class="line">
      <TextField
        label="Group"
        name="groupId"
        width={150}
        value={add.groupId ?? ''}
        hint="ID of the group that the job belongs to"
        onchange={(text) => (add.groupId = text || null)}
      />
      <NumberField
        label="group max"
        name="groupMaxSize"
        value={add.groupMaxSize}
        min={1}
        max={MAX}
        hint="The add is rejected if the group already has this many queued jobs"
        onchange={(n) => (add.groupMaxSize = n)}
      />
      <TextField
        label="Parent"
        name="parentId"
        width={150}
        value={add.parentId ?? ''}
        hint="Parent job ID. The job is linked only if the payload also names the parent and its queue"
        onchange={(text) => (add.parentId = text || null)}
      />
    </div>
    <div class="line">
      <DurationField
        label="repeat every"
        name="repeat"
        value={add.repeat?.everyMs ?? null}
        hint="Creates the next job when this one completes"
        onchange={(ms) =>
          (add.repeat =
            ms === null
              ? null
              : {
                  immediately: null,
                  startDate: null,
                  endDate: null,
                  limit: null,
                  count: 0,
                  offsetMs: null,
                  jobId: null,
                  ...add.repeat,
                  everyMs: ms,
                  pattern: null,
                  tz: null,
                })}
      />
      {#if add.repeat}
        <NumberField
          label="limit"
          name="repeat.limit"
          value={add.repeat.limit}
          min={0}
          max={MAX}
          placeholder="none"
          onchange={(n) => {
            if (add.repeat) add.repeat = { ...add.repeat, limit: n };
          }}
        />
      {/if}
    </div>
    <div class="line">
      <NumberField
        label="timestamp"
        name="timestamp"
        value={add.timestamp}
        min={-8.64e15}
        max={8.64e15}
        width={130}
        hint="Creation time of the job, in milliseconds since the Unix epoch"
        onchange={(n) => (add.timestamp = n)}
      />
      <NumberField
        label="stack lines"
        name="stackTraceLimit"
        value={add.stackTraceLimit}
        min={0}
        max={4_294_967_295}
        width={60}
        placeholder="10"
        onchange={(n) => (add.stackTraceLimit = n)}
      />
      <NumberField
        label="keep logs"
        name="keepLogs"
        value={add.keepLogs}
        min={0}
        max={MAX}
        width={60}
        hint="Stored with the job"
        onchange={(n) => (add.keepLogs = n)}
      />
      <NumberField
        label="size limit"
        name="sizeLimit"
        value={add.sizeLimit}
        min={0}
        max={MAX}
        width={84}
        hint="Stored with the job"
        onchange={(n) => (add.sizeLimit = n)}
      />
    </div>
    <div class="line">
      <TextField
        label="Debounce ID"
        name="debounceId"
        width={150}
        value={add.debounceId ?? ''}
        hint="Stored with the job"
        onchange={(text) => (add.debounceId = text || null)}
      />
      <DurationField
        label="debounce TTL"
        name="debounceTtl"
        value={add.debounceTtl}
        hint="Stored with the job"
        onchange={(ms) => (add.debounceTtl = ms)}
      />
    </div>
    <div class="line">
      {#each STORED as [name, label] (name)}
        <CheckField {label} {name} hint="Stored with the job" checked={add[name]} onchange={(on) => (add[name] = on)} />
      {/each}
    </div>
  </div>
</details>

<style>
  details {
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  summary {
    padding: 6px 12px;
    cursor: pointer;
    color: var(--text2);
  }
  .fields {
    display: flex;
    flex-direction: column;
    gap: 8px;
    padding: 2px 12px 12px;
  }
  select {
    padding: 3px 6px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
  }
</style>

<!-- @component Sets what becomes of a queue's stalled jobs and dead letters. All settings are saved together. -->
<script lang="ts">
  import type { ChangePreview } from '../bindings/ChangePreview';
  import type { QueueConfig } from '../bindings/QueueConfig';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { expectedDuration, formatDuration, parsedDuration, parseDuration, readDuration } from '../lib/durations';
  import { ask } from '../lib/live.svelte';
  import { parseInteger } from '../lib/numbers';

  interface Props {
    name: string;
    config: QueueConfig;
    close: (open: boolean) => void;
  }
  let { name, config, close }: Props = $props();

  type Switch = 'stallDetection' | 'autoRetry';
  /** Setting, label and kind; an `age` is a time that may be left empty. */
  type Row = [keyof Omit<QueueConfig, Switch>, string, 'time' | 'count' | 'age'];
  /** Title, the setting that switches the part on, its label, and the other settings. */
  const PARTS: [string, Switch, string, Row[]][] = [
    [
      'Stalled jobs',
      'stallDetection',
      'Detect stalled jobs',
      [
        ['stallIntervalMs', 'Heartbeat timeout', 'time'],
        ['stallGraceMs', 'Grace period after job starts', 'time'],
        ['stallsMax', 'Max stalls before failing', 'count'],
      ],
    ],
    [
      'Dead letters',
      'autoRetry',
      'Retry automatically',
      [
        ['autoRetryIntervalMs', 'Retry delay (doubles each time)', 'time'],
        ['autoRetriesMax', 'Max automatic retries', 'count'],
        ['deadAgeMs', 'Retention period', 'age'],
        ['deadMax', 'Max dead letters', 'count'],
      ],
    ],
  ];
  const ROWS = PARTS.flatMap(([, , , rows]) => rows);

  // A copy from when the dialog opened, so that fresh values from the broker do not overwrite what is typed.
  // svelte-ignore state_referenced_locally
  const draft = $state({ ...config });
  const texts = $state(
    Object.fromEntries(ROWS.map(([id, , kind]) => [id, kind === 'count' ? String(draft[id]) : shown(draft[id])])),
  );
  const wrong = $derived(ROWS.find(([id, , kind]) => read(texts[id] ?? '', kind) === undefined));

  const limit = $derived(read(texts.deadMax ?? '', 'count'));
  const lowerLimit = $derived(limit != null && limit < config.deadMax ? limit : null);
  const preview = new Detail<ChangePreview>();
  $effect(() => {
    if (lowerLimit === null) preview.clear();
    else void preview.load(() => ask({ type: 'deadLetterLimitPreview', queue: name, limit: lowerLimit }), true);
  });
  const deletion = $derived(preview.error ?? preview.value?.text);

  function shown(ms: number | null): string {
    return ms === null ? '' : formatDuration(ms);
  }

  function read(text: string, kind: Row[2]): number | null | undefined {
    if (kind === 'age' && text.trim() === '') return null;
    if (kind !== 'count') return parseDuration(text) ?? undefined;
    const value = parseInteger(text);
    return value !== null && value >= 0 && value < 1e9 ? value : undefined;
  }

  const problem = $derived(wrong ? explain(wrong) : null);

  function explain([id, label, kind]: Row): string {
    const text = texts[id] ?? '';
    if (kind === 'count') return `${label} must be a non-negative integer.`;
    return `${label}${readDuration(text) === 'Ambiguous' ? ' is ambiguous:' : ' must be'} ${expectedDuration(text)}.`;
  }

  function save(send: Perform) {
    const values = Object.fromEntries(ROWS.map(([id, , kind]) => [id, read(texts[id] ?? '', kind)]));
    return send({ type: 'configureQueue', queue: name, config: { ...draft, ...values } });
  }
</script>

<ConfirmDialog
  bind:open={() => true, close}
  title={`Stall and dead-letter settings for "${name}"`}
  verb="Save"
  danger={false}
  off={problem}
  testid="queues.settings.dialog"
  run={save}
>
  {#each PARTS as [title, id, label, rows] (id)}
    <h3>{title}</h3>
    <label class="row">
      <input type="checkbox" role="switch" bind:checked={draft[id]} data-testid="queues.settings.{id}" />
      {label}
    </label>
    {#each rows as [row, text, kind] (row)}
      <label class="row">
        <span>{text}</span>
        <input
          class="field num"
          placeholder={kind === 'age' ? 'unlimited' : undefined}
          bind:value={texts[row]}
          aria-invalid={read(texts[row] ?? '', kind) === undefined}
          data-testid="queues.settings.{row}"
        />
        <small class="t2 num" data-testid="queues.settings.{row}.parsed">
          {kind === 'count' ? '' : parsedDuration(texts[row] ?? '')}
        </small>
      </label>
    {/each}
  {/each}
  {#if problem}<p class="bad" role="status">{problem}</p>{/if}
  {#if deletion}<p class="warn" role="status" data-testid="queues.settings.deletion">{deletion}</p>{/if}
  <p>
    When there are too many dead letters, the oldest are deleted. Changes to the retry delay or retention period only
    apply to jobs that fail from now on.
  </p>
</ConfirmDialog>

<style>
  h3 {
    margin: 8px 0 4px;
    color: var(--text);
  }
  .row {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 32px;
  }
  p {
    margin-top: 8px;
  }
  .row span {
    flex: 1;
  }
  .field {
    width: 110px;
  }
  small {
    width: 120px;
  }
</style>

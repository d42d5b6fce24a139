<!-- @component The control for one option of the draft. -->
<script lang="ts">
  import type { RepeatOptions } from '../bindings/RepeatOptions';
  import type { Choice } from '../controls/choice';
  import Select from '../controls/Select.svelte';
  import { composer } from '../lib/composer.svelte';
  import { connectedSystem } from '../lib/system';
  import CheckField from './CheckField.svelte';
  import DurationField from './DurationField.svelte';
  import Field from './Field.svelte';
  import NumberField from './NumberField.svelte';
  import type { OptionField } from './optionFields';
  import TextField from './TextField.svelte';

  let { field }: { field: OptionField } = $props();

  const BACKOFF_TYPES: Choice<'default' | 'exponential' | 'fixed'>[] = [
    { value: 'default', label: 'Default' },
    { value: 'exponential', label: 'Exponential' },
    { value: 'fixed', label: 'Fixed' },
  ];
  const NO_REPEAT = {
    immediately: null,
    startDate: null,
    endDate: null,
    limit: null,
    count: 0,
    offsetMs: null,
    jobId: null,
  };

  const add = $derived(composer.draft);
  const priorityHint = $derived(
    connectedSystem(composer.draft.queue) === 'bullmq'
      ? 'Lower values run first'
      : 'Higher values run first. Within a group, lower values run first',
  );
  const common = $derived({
    label: field.label,
    name: field.name ?? field.option,
    hint: field.option === 'priority' ? priorityHint : (field.hint ?? ''),
  });
  /** A list as it was typed, with its trailing comma. */
  let listText = $state<string | null>(null);

  const splitList = (text: string): string[] => text.split(',').flatMap((item) => item.trim() || []);
  const repeatEvery = (everyMs: number): RepeatOptions => ({
    ...NO_REPEAT,
    ...add.repeat,
    everyMs,
    pattern: null,
    tz: null,
  });
</script>

{#if field.kind === 'duration'}
  {const { option } = $derived(field)}
  <DurationField {...common} value={add[option]} onchange={(ms) => (add[option] = ms)} />
{:else if field.kind === 'number'}
  {const { option, min, max } = $derived(field)}
  <NumberField {...common} {min} {max} value={add[option]} onchange={(number) => (add[option] = number)} />
{:else if field.kind === 'text'}
  {const { option } = $derived(field)}
  <TextField {...common} value={add[option] ?? ''} onchange={(text) => (add[option] = text || null)} />
{:else if field.kind === 'list'}
  {const { option } = $derived(field)}
  <TextField
    {...common}
    placeholder="comma-separated"
    value={listText ?? add[option].join(', ')}
    onchange={(text) => {
      listText = text;
      add[option] = splitList(text);
    }}
  />
{:else if field.kind === 'flag'}
  {const { option } = $derived(field)}
  <CheckField {...common} checked={add[option]} onchange={(on) => (add[option] = on)} />
{:else if field.kind === 'backoff'}
  <DurationField
    {...common}
    value={add.backoff?.delayMs ?? null}
    onchange={(ms) => (add.backoff = ms === null ? null : { kind: null, ...add.backoff, delayMs: ms })}
  />
  <Field label="Backoff type">
    <Select
      label="Backoff type"
      testid="composer.backoff.type"
      options={BACKOFF_TYPES}
      disabled={add.backoff === null}
      value={add.backoff?.kind ?? 'default'}
      onchange={(kind) => (add.backoff = add.backoff && { ...add.backoff, kind: kind === 'default' ? null : kind })}
    />
  </Field>
{:else}
  <DurationField
    {...common}
    value={add.repeat?.everyMs ?? null}
    onchange={(ms) => (add.repeat = ms === null ? null : repeatEvery(ms))}
  />
  {#if add.repeat}
    <NumberField
      label="Repeat limit"
      name="repeat.limit"
      placeholder="none"
      min={0}
      max={Number.MAX_SAFE_INTEGER}
      value={add.repeat.limit}
      onchange={(limit) => (add.repeat = add.repeat && { ...add.repeat, limit })}
    />
  {/if}
{/if}

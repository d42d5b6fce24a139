<!-- @component The fields of an add or a replay, limited to the options that the server accepts. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import type { Choice } from '../controls/choice';
  import Select from '../controls/Select.svelte';
  import { composer } from '../lib/composer.svelte';
  import { bytes } from '../lib/format';
  import { connectedSystem } from '../lib/system';
  import CheckField from './CheckField.svelte';
  import DurationField from './DurationField.svelte';
  import Field from './Field.svelte';
  import { formatJson } from './formatJson';
  import MoreOptions from './MoreOptions.svelte';
  import { accepts, optionsSetIn, type AddOption } from './options';
  import QueueField from './QueueField.svelte';
  import TextField from './TextField.svelte';

  const STRATEGIES = [
    { value: 'ignore', label: 'Default', extend: false, replace: false },
    { value: 'extend', label: 'Extend', extend: true, replace: false },
    { value: 'replace', label: 'Replace', extend: false, replace: true },
    { value: 'extendReplace', label: 'Extend + replace', extend: true, replace: true },
  ];

  const add = $derived(composer.draft);
  // An unsupported option that came with the draft stays visible, so that it can be removed.
  const preset = untrack(() => optionsSetIn(add));
  const shows = (option: AddOption): boolean =>
    accepts(option, add.queue) || [...preset, ...optionsSetIn(add)].includes(option);

  const strategy = $derived(STRATEGIES.find((one) => one.extend === add.extend && one.replace === add.replace));
  const strategies: Choice<string>[] = $derived(
    STRATEGIES.filter(({ extend, replace }) => (!extend || shows('extend')) && (!replace || shows('replace'))),
  );
  const strategyHint = $derived(
    `Default discards a duplicate. Extend also resets the TTL. Replace swaps in the duplicate if the existing job ${
      connectedSystem(add.queue) === 'bullmq' ? 'is delayed' : 'has not started'
    }.`,
  );

  function setStrategy(value: string): void {
    const { extend = false, replace = false } = STRATEGIES.find((one) => one.value === value) ?? {};
    Object.assign(add, { extend, replace });
  }

  /** The key that was typed before the hash took its place. */
  let typedKey: string | null = null;

  function setHash(on: boolean): void {
    if (on) typedKey = add.dedupId;
    add.dedupId = on ? null : (add.dedupId ?? typedKey);
    add.dedupHash = on;
  }
</script>

<div class="row">
  <QueueField />
  <TextField
    label="Job name"
    name="name"
    value={add.name}
    placeholder="default"
    onchange={(text) => (add.name = text)}
  />
  {#if shows('jobId')}
    <TextField
      label="Job ID"
      name="jobId"
      value={add.jobId ?? ''}
      placeholder="auto-generated"
      onchange={(text) => (add.jobId = text || null)}
    />
  {/if}
</div>

<Field label="Payload">
  {#snippet note()}
    {#if add.dataText !== null}
      {#if composer.wrong === 'data'}<span class="sub bad">Invalid</span>{/if}
      <button
        class="btn ghost small push"
        type="button"
        data-testid="composer.format"
        onclick={() => (add.dataText = formatJson(add.dataText ?? '') ?? add.dataText)}
      >
        Format
      </button>
    {/if}
  {/snippet}
  {#if add.dataText === null}
    <p class="card card-row hstack">
      <span class="t2 grow" data-testid="composer.untouched">
        Original payload ({bytes(composer.original?.dataBytes ?? 0)})
      </span>
      <button class="btn small" type="button" data-testid="composer.takeData" onclick={() => composer.takeData()}>
        Edit payload
      </button>
    </p>
  {:else}
    <div class="editor">
      <JsonEditor
        bind:value={() => add.dataText ?? '', (text) => (add.dataText = text)}
        label="Payload"
        testid="composer.data"
        fills
      />
    </div>
  {/if}
</Field>

{#if shows('dedupId')}
  <div class="vstack">
    <div class="row">
      <TextField
        label="Deduplication key"
        name="dedup.key"
        value={add.dedupId ?? ''}
        placeholder={add.dedupHash ? 'payload hash' : 'none'}
        disabled={add.dedupHash && add.dedupId === null}
        onchange={(text) => (add.dedupId = text || null)}
      />
      {#if strategies.length > 1}
        <Field label="Strategy" hint={strategyHint}>
          <Select
            label="Strategy"
            testid="composer.strategy"
            options={strategies}
            value={strategy?.value ?? 'ignore'}
            onchange={setStrategy}
          />
        </Field>
      {/if}
      {#if shows('ttlMs')}
        <DurationField
          label="TTL"
          name="dedup.ttl"
          value={add.ttlMs}
          placeholder="none"
          hint="How long the key is held. Without a TTL, it is held until the job finishes."
          onchange={(ms) => (add.ttlMs = ms)}
        />
      {/if}
    </div>
    {#if shows('dedupHash') || shows('keepLastIfActive') || shows('reschedule')}
      <div class="checks">
        {#if shows('dedupHash')}
          <CheckField
            label="Use a payload hash as the key"
            name="key.hash"
            checked={add.dedupHash}
            onchange={setHash}
          />
        {/if}
        {#if shows('keepLastIfActive')}
          <CheckField
            label="If a job with this key is running, run this one afterward (latest duplicate only)"
            name="keepLastIfActive"
            hint="keepLastIfActive: duplicates are deferred while the existing job is active"
            checked={add.keepLastIfActive}
            onchange={(on) => (add.keepLastIfActive = on)}
          />
        {/if}
        {#if shows('reschedule')}
          <CheckField
            label="If a job with this key is delayed, give it this delay"
            name="reschedule"
            hint="reschedule: the existing job keeps its ID and payload"
            checked={add.reschedule}
            onchange={(on) => (add.reschedule = on)}
          />
        {/if}
      </div>
    {/if}
  </div>
{/if}

<MoreOptions {shows} {preset} />
{#if composer.isReplay}<p class="sub" data-testid="composer.source">
    Options that you do not change stay as they were, even if the form cannot show them.
  </p>{/if}

<style>
  .row {
    display: grid;
    grid-auto-columns: minmax(0, 1fr);
    grid-auto-flow: column;
    gap: var(--s2);
  }
  .editor {
    display: flex;
    height: clamp(72px, 100vh - 524px, 168px);
  }
  .checks {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s4);
    margin: -2px 0 calc(-1 * var(--s2));
  }
</style>

<!-- @component The fields of an add. They change the draft as they are typed; rare options are folded away. -->
<script lang="ts">
  import { composer } from '../lib/composer.svelte';
  import { bytes } from '../lib/format';
  import { connectedSystem } from '../lib/system';
  import CheckField from './CheckField.svelte';
  import DurationField from './DurationField.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import RareFields from './RareFields.svelte';
  import TextField from './TextField.svelte';
  import { formatJson } from './formatJson';

  let { queues, dataBytes }: { queues: string[]; dataBytes: number | null } = $props();

  const add = $derived(composer.draft);

  type KeyOf = 'none' | 'id' | 'hash';
  const keyOf = $derived<KeyOf>(add.dedupHash ? 'hash' : add.dedupId !== null ? 'id' : 'none');
  /** The id that was typed before the key was switched off. */
  let lastId = '';
  let loading = $state(false);

  function chooseKey(key: KeyOf) {
    if (add.dedupId) lastId = add.dedupId;
    add.dedupId = key === 'id' ? lastId : null;
    add.dedupHash = key === 'hash';
    if (key === 'none') {
      add.ttlMs = null;
      add.extend = add.replace = add.keepLastIfActive = false;
      delete composer.problems['dedup.ttl'];
    }
  }

  async function edit() {
    loading = true;
    try {
      await composer.takeData();
    } finally {
      loading = false;
    }
  }

  function format() {
    const formatted = formatJson(add.dataText ?? '');
    if (formatted !== null) add.dataText = formatted;
  }
</script>

<div class="form">
  <div class="line">
    <TextField label="Queue" name="queue" value={add.queue} options={queues} onchange={(text) => (add.queue = text)} />
    <TextField label="Name" name="name" value={add.name} placeholder="default" onchange={(text) => (add.name = text)} />
  </div>

  <section class="data">
    <div class="line head">
      <h3>Payload</h3>
      {#if add.dataText === null}
        <span class="t2" data-testid="composer.untouched"
          >Original payload of #{add.origin} ({bytes(composer.originBytes)})</span
        >
        <button class="btn" type="button" disabled={loading} data-testid="composer.takeData" onclick={edit}>
          {loading ? 'Loading…' : 'Edit'}
        </button>
      {:else}
        <span class="t3 num" class:bad={composer.wrong === 'data'} data-testid="composer.dataState">
          {#if composer.wrong === 'data'}invalid{:else if dataBytes !== null}valid, {bytes(
              dataBytes,
            )}{:else if !add.dataText.trim()}(empty){/if}
        </span>
        <button class="btn bare" type="button" data-testid="composer.format" onclick={format}>Format</button>
      {/if}
    </div>
    {#if add.dataText !== null}
      <div class="editor">
        <JsonEditor
          bind:value={() => add.dataText ?? '', (text) => (add.dataText = text)}
          label="Payload"
          testid="composer.data"
          fills
        />
      </div>
    {/if}
  </section>

  <fieldset>
    <legend>Job ID and deduplication</legend>
    <div class="line">
      <span class="t2">Deduplication</span>
      {#each [['none', 'none'], ['id', 'by key'], ['hash', 'by payload hash']] as const as [key, label] (key)}
        <label class="opt">
          <input
            type="radio"
            name="dedup"
            value={key}
            checked={keyOf === key}
            data-testid="composer.key.{key}"
            onchange={() => chooseKey(key)}
          />
          {label}
        </label>
      {/each}
    </div>
    {#if keyOf !== 'none'}
      <div class="line">
        {#if keyOf === 'id'}
          <TextField label="Key" name="dedup.key" value={add.dedupId ?? ''} onchange={(text) => (add.dedupId = text)} />
        {/if}
        <DurationField
          label="TTL"
          name="dedup.ttl"
          value={add.ttlMs}
          placeholder="no TTL"
          width={104}
          onchange={(ms) => (add.ttlMs = ms)}
        />
      </div>
      <div class="line">
        <CheckField
          label="extend"
          name="extend"
          hint="Each duplicate resets the TTL"
          checked={add.extend}
          onchange={(on) => (add.extend = on)}
        />
        <CheckField
          label="replace"
          name="replace"
          hint="A duplicate replaces the job if it {connectedSystem() === 'bullmq' ? 'is delayed' : 'has not started'}"
          checked={add.replace}
          onchange={(on) => (add.replace = on)}
        />
        <CheckField
          label="keepLastIfActive"
          name="keepLastIfActive"
          hint="While the job is active, the newest duplicate is deferred and runs after it"
          checked={add.keepLastIfActive}
          onchange={(on) => (add.keepLastIfActive = on)}
        />
      </div>
    {/if}
    <div class="line">
      <TextField
        label="Job ID"
        name="jobId"
        value={add.jobId ?? ''}
        placeholder="generated"
        onchange={(text) => (add.jobId = text || null)}
      />
    </div>
  </fieldset>

  <RareFields />
</div>

<style>
  .form {
    display: flex;
    flex-direction: column;
    gap: 12px;
  }
  .form :global(.line) {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 8px 14px;
  }
  .head {
    min-height: 26px;
  }
  .head h3 {
    margin: 0;
  }
  .editor {
    display: flex;
    height: 190px;
    margin-top: 4px;
  }
  .form :global(fieldset) {
    display: flex;
    flex-direction: column;
    gap: 8px;
    min-width: 0;
    margin: 0;
    padding: 8px 12px 10px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  legend {
    padding: 0 4px;
    font-size: 11px;
    font-weight: 600;
    color: var(--text3);
  }
  .form :global(.opt) {
    display: inline-flex;
    align-items: center;
    gap: 5px;
    min-height: 24px;
    cursor: pointer;
  }
  .form :global(.opt input) {
    margin: 0;
    accent-color: var(--accent);
  }
</style>

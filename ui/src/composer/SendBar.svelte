<!-- @component How often the add is sent, and the button that sends it. More than a hundred are asked about first. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Sentence from '../components/Sentence.svelte';
  import ActionButton from '../components/ActionButton.svelte';
  import { perform, sendAdd } from '../lib/actions';
  import { beginAt } from '../lib/beginAt';
  import { composer } from '../lib/composer.svelte';
  import { count, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import DurationField from './DurationField.svelte';
  import NumberField from './NumberField.svelte';

  /** More adds than this are asked about. */
  const ASK_ABOVE = 100;

  let asking = $state(false);
  let button = $state<HTMLElement>();
  const many = $derived(composer.times > 1);
  const verb = $derived(composer.draft.origin === null ? 'Send' : 'Replay');
  const problem = $derived(Object.values(composer.problems)[0]);

  /** Sends, or asks first. */
  export async function send(): Promise<void> {
    if (problem || !live.canAct || asking) return;
    if (composer.times > ASK_ABOVE) asking = true;
    else await sendNow();
  }

  /** The button that sends has the focus. */
  export function begin(): void {
    beginAt(button);
  }

  async function sendNow() {
    const add = $state.snapshot(composer.draft);
    if (many) {
      const { times, gapMs, connections } = composer;
      const started = await perform({ type: 'startRun', add, times, gapMs, connections }, true);
      if (started?.ok) composer.follow(true);
      else if (started) composer.problems.run = started.message;
      return;
    }
    const result = await sendAdd(add);
    if (result?.ok) composer.open = false;
  }

  /** Longest time between two adds, in ms. */
  const GAP_MAX_MS = 60_000;

  function setGap(ms: number | null) {
    if ((ms ?? 0) > GAP_MAX_MS) composer.problems.gap = 'Interval: must be at most 1m';
    else composer.gapMs = ms ?? 0;
  }

  $effect(() => {
    // A complaint about a run holds until something about it changes.
    void [composer.times, composer.gapMs, composer.connections, composer.edition];
    for (const value of Object.values(composer.draft)) void value;
    delete composer.problems.run;
  });
</script>

<div class="send">
  <NumberField
    label="Count"
    name="times"
    value={composer.times}
    min={1}
    max={1000}
    width={58}
    onchange={(n) => (composer.times = n ?? 1)}
  />
  {#if many}
    <DurationField label="Interval" name="gap" value={composer.gapMs} width={64} onchange={(ms) => setGap(ms)} />
    <NumberField
      label="Connections"
      name="connections"
      value={composer.connections}
      min={1}
      max={16}
      width={44}
      hint="Number of TCP connections to open to the broker (1 to 16)"
      onchange={(n) => (composer.connections = n ?? 1)}
    />
  {/if}
  <span class="end">
    <ActionButton
      kind="primary"
      bind:button
      testid="composer.send"
      title={problem ?? 'Send (Ctrl Enter)'}
      can={problem ? { action: 'replay', allowed: false, reason: problem } : undefined}
      run={send}
    >
      {many ? `${verb} ${count(composer.times)} times` : verb}
    </ActionButton>
  </span>
</div>

<ConfirmDialog
  bind:open={asking}
  title="{verb} {plural(composer.times, 'add')}"
  verb="{verb} {plural(composer.times, 'add')}"
  danger={false}
  testid="composer.confirm"
  run={sendNow}
>
  The adds are sent to <code>{composer.draft.queue}</code> over {plural(composer.connections, 'connection')}. Expected
  decision for the first add:
  <Sentence text={composer.dry?.why ?? '…'} /> The queue's workers will process any jobs that are created.
</ConfirmDialog>

<style>
  .send {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 8px 10px;
    padding: 10px 16px;
    border-top: 1px solid var(--line);
  }
  .end {
    margin-left: auto;
  }
</style>

<!-- @component Moves queues to a bunqueue server, after a required preview. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { resultText, type Perform } from '../lib/actions';
  import { changeSetting, type ChangeResult } from './changeSetting';
  import MoveReport from './MoveReport.svelte';

  let { open = $bindable(), ondone }: { open: boolean; ondone: (result: ChangeResult) => void } = $props();

  let address = $state('');
  let queue = $state('');
  let moving = $state(false);
  /** The last preview, what was typed for it, and the name of its plan. */
  let seen = $state.raw<{ typed: string; plan: string; result: ChangeResult } | null>(null);
  const typed = $derived(JSON.stringify([address, queue]));
  const preview = $derived(seen?.typed === typed ? seen.result : null);

  const change = $derived({ setting: 'moveOut', address, queue: queue.trim() || null } as const);

  async function look(event: SubmitEvent) {
    event.preventDefault();
    const plan = String(Math.random());
    seen = { typed, plan, result: await changeSetting({ ...change, preview: true, plan }) };
  }

  async function move(send: Perform) {
    moving = true;
    const result = await send(
      { type: 'changeSetting', change: { ...change, preview: false, plan: seen?.plan ?? '' } },
      'ok',
    );
    [moving, seen] = [false, null];
    if (result?.ok) ondone({ ok: true, message: resultText(result) });
  }
</script>

<ConfirmDialog
  bind:open
  title="Move to bunqueue"
  verb={moving ? 'Moving…' : 'Move'}
  off={preview?.ok ? null : 'Preview the move first.'}
  testid="settings.move.dialog"
  run={move}
>
  <p>
    Moves waiting and delayed jobs with their deduplication keys, schedules and limits. Nothing on the server is
    overwritten. Stop your producers first.
  </p>
  <form onsubmit={look}>
    <label>
      Server
      <input
        class="field mono"
        autocomplete="off"
        spellcheck="false"
        placeholder="bunqueue://TOKEN@HOST:PORT"
        data-testid="settings.move.address"
        bind:value={address}
      />
    </label>
    <label>
      Queue
      <input class="field mono" autocomplete="off" spellcheck="false" placeholder="All queues" bind:value={queue} />
    </label>
    <button class="btn" data-testid="settings.move.look">Preview</button>
  </form>
  {#if preview}
    <div class={{ bad: !preview.ok }} role="status" data-testid="settings.move.preview">
      <MoveReport text={preview.message} />
    </div>
  {/if}
</ConfirmDialog>

<style>
  form {
    margin: 8px 0;
  }
  label {
    color: var(--text);
    font-weight: 500;
  }
  input {
    font-weight: 400;
    display: block;
    width: 100%;
    margin: 4px 0 8px;
  }
</style>

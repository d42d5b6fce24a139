<!-- @component Queues move to a bunqueue server. What would move and what would stay has to be seen first. -->
<script lang="ts">
  import type { ActionResult } from '../bindings/ActionResult';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { perform } from '../lib/actions';

  let { open = $bindable(), ondone }: { open: boolean; ondone: (message: string) => void } = $props();

  let address = $state('');
  let queue = $state('');
  let moving = $state(false);
  /** The last preview, and what was typed for it. */
  let seen = $state.raw<{ typed: string; result: ActionResult | null } | null>(null);
  const typed = $derived(JSON.stringify([address, queue]));
  const preview = $derived(seen?.typed === typed ? seen.result : null);

  const send = (preview: boolean) =>
    perform(
      { type: 'changeSetting', change: { setting: 'moveOut', address, queue: queue.trim() || null, preview } },
      true,
    );

  async function look(event: SubmitEvent) {
    event.preventDefault();
    seen = { typed, result: await send(true) };
  }

  async function move() {
    moving = true;
    const result = await send(false);
    [moving, seen] = [false, null];
    if (result) ondone(result.message);
  }
</script>

<ConfirmDialog
  bind:open
  title="Move to bunqueue"
  verb={moving ? 'Moving…' : 'Move'}
  off={preview?.ok ? null : 'See first what would move.'}
  testid="settings.move.dialog"
  run={move}
>
  <p>Waiting and delayed jobs go there with their keys, and so do schedules and limits. Stop your producers first.</p>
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
      <input class="field mono" autocomplete="off" spellcheck="false" placeholder="all" bind:value={queue} />
    </label>
    <button class="btn" data-testid="settings.move.look">What would move?</button>
  </form>
  {#if preview}
    {@const [moves, ...stays] = preview.message.split('\n')}
    <div class:bad={!preview.ok} role="status" data-testid="settings.move.preview">
      <b>{moves}</b>
      <ul>
        {#each stays as line (line)}<li>{line}</li>{/each}
      </ul>
    </div>
  {/if}
</ConfirmDialog>

<style>
  form {
    margin: 8px 0;
  }
  input {
    display: block;
    width: 100%;
    margin: 4px 0 8px;
  }
  ul {
    margin-top: 6px;
    padding-left: 18px;
    list-style: disc;
  }
</style>

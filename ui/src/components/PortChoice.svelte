<!-- @component What to do about a port that another program has. -->
<script lang="ts">
  import { perform } from '../lib/actions';

  let { port, suggestion }: { port: number; suggestion: number | null } = $props();

  let choosing = $state(false);
  let chosen = $state('');
  let busy = $state(false);
  const valid = $derived(/^\d+$/.test(chosen) && Number(chosen) >= 1 && Number(chosen) <= 65535);

  async function use(wanted: number) {
    busy = true;
    await perform({ type: 'usePort', port: wanted });
    busy = false;
    choosing = false;
  }

  async function again() {
    busy = true;
    await perform({ type: 'retryPort' });
    busy = false;
  }
</script>

<span>Port {port} is in use by another program.</span>
<span class="row-buttons">
  {#if suggestion !== null}
    <button class="btn primary" type="button" disabled={busy} data-testid="port.use" onclick={() => use(suggestion)}>
      Use {suggestion}
    </button>
  {/if}
  <button class="btn" type="button" disabled={busy} data-testid="port.retry" onclick={again}>Try again</button>
  {#if choosing}
    <form
      onsubmit={(event) => {
        event.preventDefault();
        if (valid) void use(Number(chosen));
      }}
    >
      <input
        class="num"
        inputmode="numeric"
        aria-label="Port"
        maxlength="5"
        data-testid="port.input"
        bind:value={chosen}
      />
      <button class="btn" disabled={!valid || busy} data-testid="port.choose">Use this port</button>
    </form>
  {:else}
    <button class="btn" type="button" onclick={() => (choosing = true)}>Choose port…</button>
  {/if}
</span>

<style>
  form {
    display: flex;
    gap: 6px;
  }
  input {
    width: 72px;
    padding: 2px 8px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
  }
</style>

<!-- @component The tokens of which clients must know one. They are secrets: hidden until asked for. -->
<script lang="ts">
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { changeSetting } from './changeSetting';

  let { view }: { view: SettingsView } = $props();

  let token = $state('');
  let shown = $state(false);
  let removing = $state<string | null>(null);
  let problem = $state<string | null>(null);
  const clients = $derived(live.overview?.counts.clients ?? 0);

  async function add() {
    const { ok, message } = await changeSetting({ setting: 'tokens', tokens: [...view.authTokens, token.trim()] });
    problem = ok ? null : message;
    if (!ok) return;
    toasts.done(message);
    token = '';
  }

  function invent() {
    const bytes = crypto.getRandomValues(new Uint8Array(24));
    token = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
    shown = true;
  }
</script>

{#if view.authTokenCount === 0}
  <p class="t2" data-testid="settings.tokens.none">No tokens. Anyone who can reach the address has full access.</p>
{:else if view.authTokens.length === 0}
  <p data-testid="settings.tokens.hidden">
    {plural(view.authTokenCount, 'token')}. Tokens are hidden in read-only mode.
  </p>
{:else}
  <ul class="card" data-testid="settings.tokens">
    {#each view.authTokens as one (one)}
      <li class="card-row hstack">
        <code class="cut grow">{shown ? one : '•'.repeat(Math.min(one.length, 24))}</code>
        <CopyButton text={one} what="the token" />
        {#if !live.readOnly}
          <button class="btn" type="button" disabled={!live.canAct} onclick={() => (removing = one)}>Remove…</button>
        {/if}
      </li>
    {/each}
  </ul>
  <button class="link" type="button" aria-pressed={shown} onclick={() => (shown = !shown)}>
    {shown ? 'Hide tokens' : 'Show tokens'}
  </button>
{/if}
{#if !live.readOnly}
  <form
    class="hstack"
    oninput={() => (problem = null)}
    onsubmit={(event) => {
      event.preventDefault();
      if (token.trim()) void add();
    }}
  >
    <input
      class="field mono grow"
      type={shown ? 'text' : 'password'}
      autocomplete="off"
      spellcheck="false"
      placeholder="New token"
      aria-label="New token"
      data-testid="settings.token"
      bind:value={token}
    />
    <button class="btn" type="button" data-testid="settings.token.generate" onclick={invent}>Generate</button>
    <button class="btn primary" disabled={token.trim() === '' || !live.canAct} data-testid="settings.token.add">
      Add token
    </button>
  </form>
  {#if problem !== null}
    <p class="callout tone-danger" role="alert" data-testid="settings.tokens.error">
      <Icon name="warn" /><Sentence text={problem} />
    </p>
  {/if}
  {#if view.authTokenCount === 0 && clients > 0}
    <p class="warn">Adding the first token will disconnect {plural(clients, 'unauthenticated client')}.</p>
  {/if}
{/if}

<ConfirmDialog
  bind:open={() => removing !== null, (open) => !open && (removing = null)}
  title="Remove token"
  verb="Remove token"
  testid="settings.token.dialog"
  run={(send) =>
    send({
      type: 'changeSetting',
      change: { setting: 'tokens', tokens: view.authTokens.filter((one) => one !== removing) },
    })}
>
  <p>Clients that use this token are disconnected immediately and cannot reconnect with it.</p>
  {#if view.authTokens.length === 1}<p class="warn">
      This is the last token. Without it, any program on this machine can connect.
    </p>{/if}
</ConfirmDialog>

<style>
  .link {
    justify-self: start;
    min-height: 24px;
  }
</style>

<!-- @component Looks at queues elsewhere: one address, and the places that were looked at before. A password is never kept. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import Banner from '../components/Banner.svelte';
  import Icon from '../components/Icon.svelte';
  import PlaceTag from '../components/PlaceTag.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { attempt, forget, parseAddress, places, visit } from '../lib/places.svelte';

  interface Props {
    /** The place whose screen was asked for before it was open. */
    address?: string | undefined;
  }
  let { address = '' }: Props = $props();

  let text = $state(untrack(() => address || (attempt.message || attempt.busy ? attempt.address : '')));
  let password = $state('');
  let more = $state(false);
  /** The text as it was entered, while the field shows it without its password. */
  let concealed = $state<string | null>(null);
  let input = $state<HTMLInputElement>();
  let secret = $state<HTMLInputElement>();

  const failed = $derived(!attempt.busy && attempt.message !== '');
  const asksPassword = $derived(attempt.code === 'password');

  onMount(() => {
    // A place that somebody looked at before is opened without being asked; any other address only by a press.
    if (address && places.recent.some((one) => one.address === address)) void visit(address);
    else input?.select();
    // A bookmark from an earlier version may contain a password.
    if (address) void conceal();
  });
  $effect(() => {
    if (!asksPassword || attempt.busy) return;
    more = true;
    secret?.focus();
  });

  /** Replaces an address that contains a password with the same address without it. */
  async function conceal() {
    const entered = text;
    const parsed = await parseAddress(entered).catch(() => null);
    if (!parsed?.hasSecret || text !== entered) return;
    concealed = entered;
    text = parsed.address;
  }

  function edited(event: Event) {
    concealed = null;
    attempt.message = '';
    // An address that is still being typed may continue with `?tls=true`, so only pasted text is replaced.
    if (/^insertFrom/.test((event as InputEvent).inputType)) void conceal();
  }

  function look() {
    const typed = password;
    password = '';
    // A password in its own field replaces the hidden one.
    void visit(concealed && !typed ? concealed : text, typed || null);
    void conceal();
  }
</script>

<div class="page">
  <h1>Connect to a server</h1>
  <p class="t2">
    Connect to Redis (BullMQ), a bunqueue server or another Onceover broker. The connection is read-only until you allow
    changes. The local broker keeps running.
  </p>
  {#if !places.allowed}
    <Banner kind="warn" testid="connect.refused"
      ><span>Connecting to other servers is not allowed in this session.</span></Banner
    >
  {:else}
    <form
      onsubmit={(event) => {
        event.preventDefault();
        look();
      }}
    >
      <div class="big">
        <input
          class="field mono"
          aria-label="Address"
          placeholder="localhost:6379"
          autocomplete="off"
          spellcheck="false"
          aria-invalid={failed && !asksPassword}
          data-testid="connect.address"
          bind:this={input}
          bind:value={text}
          oninput={edited}
        />
        <button class="btn primary" disabled={attempt.busy} data-testid="connect.look"
          >{attempt.busy ? 'Connecting…' : failed ? 'Try again' : 'Connect'}</button
        >
      </div>
      {#if failed}
        <p class="hint failed" role="alert" data-testid="connect.error" data-code={attempt.code}>
          <span class="bad"><Icon name="warn" /></span><span><Sentence text={attempt.message} /></span>
        </p>
      {:else if concealed}
        <p class="hint t2" data-testid="connect.concealed">
          The password or token in this address is hidden. Editing the address discards it.
        </p>
      {:else}
        <p class="hint t2">
          Paste a Redis URL (such as your <code>REDIS_URL</code>), a <code>bunqueue://HOST:PORT</code> address, or the
          link that a remote <code>onceoverd</code> prints at startup. The default is <code>localhost:6379</code>. For a
          private CA or a client certificate, add
          <code style:white-space="nowrap">?cacert=FILE&cert=FILE&key=FILE</code>.
        </p>
      {/if}
      {#if more}
        <label class="secret">
          Password
          <input
            class="field"
            type="password"
            autocomplete="off"
            data-testid="connect.password"
            bind:this={secret}
            bind:value={password}
          />
        </label>
      {:else}
        <button class="link" type="button" data-testid="connect.more" onclick={() => (more = true)}>Password…</button>
      {/if}
    </form>
    {#if places.recent.length > 0}
      <h2>Saved connections</h2>
      <ul>
        {#each places.recent as place (place.address)}
          <li data-testid="connect.recent" data-address={place.address}>
            <PlaceTag {place} />
            <span class="cut"
              ><code title={place.address}>{place.address}</code><br /><span class="t2">{place.title}</span></span
            >
            <button
              class="btn bare"
              type="button"
              aria-label="Remove {place.address}"
              title="Remove saved connection"
              onclick={() => forget(place.address)}><Icon name="close" /></button
            >
            <button class="btn" type="button" disabled={attempt.busy} onclick={() => void visit(place.address)}
              >Connect</button
            >
          </li>
        {/each}
      </ul>
    {/if}
    <p class="t3 end">Passwords are never saved. You will need to enter them again in a new tab or after a restart.</p>
  {/if}
</div>

<style>
  .big {
    display: flex;
    gap: 8px;
    margin-top: 16px;
  }
  .big .field {
    flex: 1;
    min-width: 0;
    min-height: 38px;
    padding: 0 12px;
    font-size: 15px;
  }
  .big .btn {
    min-height: 38px;
    padding: 0 20px;
  }
  .hint {
    min-height: 20px;
    margin: 6px 0 8px;
  }
  .failed {
    display: flex;
    gap: 8px;
    margin-top: 10px;
  }
  .secret {
    display: flex;
    align-items: center;
    gap: 8px;
  }
  h2 {
    margin-top: 26px;
  }
  ul {
    margin-top: 8px;
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: 8px;
    background: var(--bg1);
  }
  li {
    display: grid;
    grid-template-columns: minmax(118px, auto) minmax(0, 1fr) auto auto;
    gap: 12px;
    align-items: center;
    min-height: 50px;
    padding: 6px 10px;
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  .end {
    margin-top: 10px;
  }
</style>

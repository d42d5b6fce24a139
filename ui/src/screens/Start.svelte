<!-- @component The beginning: the address to connect to, a first program per SDK, and a line that tells when something came. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import type { AddRow } from '../bindings/AddRow';
  import ActionButton from '../components/ActionButton.svelte';
  import AddList from '../components/AddList.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Icon from '../components/Icon.svelte';
  import { sendTestAdds } from '../lib/actions';
  import { address } from '../lib/broker';
  import { ask, live } from '../lib/live.svelte';
  import { places } from '../lib/places.svelte';
  import { go, goAt } from '../lib/route.svelte';
  import { snippets } from '../lib/snippets';

  const overview = $derived(live.overview);
  const list = $derived(snippets(overview?.host ?? '127.0.0.1', overview?.port ?? 6789, overview?.httpUrl ?? null));
  let tab = $state('typescript');
  /** What became of the adds that were sent from here. */
  let sent = $state.raw<AddRow[]>([]);

  async function test() {
    const seqs = await sendTestAdds();
    const adds = await Promise.all(seqs.map((seq) => ask({ type: 'add', seq }).catch(() => null)));
    sent = adds.flatMap((add) => (add ? [add.row] : []));
  }
</script>

<div class="page">
  <h1>See which adds were deduplicated, and why</h1>
  <p class="t2 say">Connect your client to:</p>
  <p class="address">
    <code data-testid="start.address">{address(overview)}</code>
    <CopyButton text={address(overview)} what="the address" testid="start.copy" />
  </p>
  {#if overview?.httpUrl}
    <p class="t2 address-http">
      Or use the HTTP API from any language:
      <code data-testid="start.http">{overview.httpUrl}</code>
      <CopyButton text={overview.httpUrl} what="the HTTP API address" testid="start.http.copy" />
    </p>
  {/if}
  <p
    class="waiting"
    role="status"
    data-testid="start.waiting"
    data-state={overview?.everConnected ? 'connected' : 'waiting'}
  >
    {#if overview?.everConnected && overview.lastClient}
      <span class="good"><Icon name="check" /></span> {overview.lastClient} connected.
    {:else if overview?.everConnected}
      <span class="t3"><Icon name="dots" /></span> Waiting for a connection. Jobs from previous runs have been loaded.
    {:else}
      <span class="t3"><Icon name="dots" /></span> Waiting for the first connection…
    {/if}
    {#if overview?.firstAddSeq != null}
      {@const seq = overview.firstAddSeq}
      <button class="link" type="button" data-testid="start.firstAdd" onclick={() => go('adds', { open: String(seq) })}>
        Show the first add
      </button>
    {/if}
  </p>

  <Tabs.Root bind:value={tab}>
    <Tabs.List class="tabs plain" aria-label="Language">
      {#each list as snippet (snippet.id)}
        <Tabs.Trigger value={snippet.id} class="tab" data-testid="start.tab.{snippet.id}">{snippet.label}</Tabs.Trigger>
      {/each}
    </Tabs.List>
    {#each list as snippet (snippet.id)}
      <Tabs.Content value={snippet.id}>
        <div class="code">
          {#if snippet.install !== null}
            <div class="line">
              <code class="t2">{snippet.install}</code><CopyButton text={snippet.install} what="the command" />
            </div>
          {/if}
          <div class="line top">
            <pre data-testid="start.snippet">{snippet.code}</pre>
            <CopyButton text={snippet.code} what="the code" />
          </div>
        </div>
      </Tabs.Content>
    {/each}
  </Tabs.Root>
  <p class="t2 say">
    Both adds use the same key, so the second is deduplicated and returns the first job. The <b>Adds</b> screen explains
    each decision. The <b>Keys</b> screen shows which job holds each key, and for how long.
  </p>

  {#if places.allowed}
    <h2 class="test">Already using BullMQ?</h2>
    <p class="t2">Connect to Redis to see which job holds each deduplication key, and release stuck keys.</p>
    <div class="row-buttons gap">
      <button class="btn" type="button" data-testid="start.elsewhere" onclick={() => goAt('', 'connect')}
        >Connect to a server…</button
      >
    </div>
  {/if}

  <h2 class="test">Try it without code</h2>
  <p class="t2">
    Adds the same job to the <code>test</code> queue twice, using the key <code>hello</code> and a 1-minute TTL.
  </p>
  <div class="row-buttons gap">
    <ActionButton kind="primary" testid="start.test" run={test}>Add the same job twice</ActionButton>
    <button class="btn" type="button" onclick={() => go('adds')}>Open the Adds screen</button>
  </div>
  {#if sent.length > 0}<div class="gap" data-testid="start.sent"><AddList rows={sent} /></div>{/if}
</div>

<style>
  .address {
    display: flex;
    align-items: center;
    gap: 6px;
    margin-top: 10px;
  }
  .address-http {
    display: flex;
    align-items: center;
    gap: 6px;
  }
  .address code {
    font-size: 24px;
    line-height: 32px;
  }
  .waiting {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px;
    min-height: 24px;
    margin: 8px 0 10px;
  }
  .code {
    margin-top: 10px;
    padding: 4px 4px 4px 12px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg1);
  }
  .line {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 8px;
  }
  .line.top {
    align-items: flex-start;
    padding: 6px 0 8px;
  }
  .line + .line.top {
    border-top: 1px solid var(--line);
  }
  pre {
    min-width: 0;
    padding-top: 4px;
    overflow-x: auto;
  }
  .say {
    margin-top: 12px;
  }
  .test {
    margin: 20px 0 4px;
  }
</style>

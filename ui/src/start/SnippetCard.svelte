<!-- @component A first program for each client, with the broker's address and whether a client has connected. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import type { AddsPage } from '../bindings/AddsPage';
  import type { Overview } from '../bindings/Overview';
  import type { SettingsView } from '../bindings/SettingsView';
  import CodeBlock from '../code/CodeBlock.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import { address } from '../lib/broker';
  import { Detail } from '../lib/detail.svelte';
  import { isLoopback, pageUrl, reachable } from '../lib/endpoint';
  import { redisPort } from '../lib/libraries.svelte';
  import { ask } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import { CA_FILE, snippets, TOKEN_VARIABLE } from './snippets';

  let { overview }: { overview: Overview } = $props();

  const page = pageUrl();
  const security = new Detail<SettingsView>();
  void security.load(() => ask({ type: 'settings' }), true);

  let tab = $state(redisPort() ? 'bullmq' : 'typescript');

  const duplicates = new Detail<AddsPage>();
  const duplicate = $derived(duplicates.value?.rows[0]);
  const addCount = $derived(overview.counts.adds);
  $effect(() => {
    const query = { filter: '', exactly: null, after: null, limit: 1, since: null, grouped: false, within: null };
    if (addCount > 0) void duplicates.load(() => ask({ type: 'adds', chip: 'collapsed', ...query }), false);
  });

  const port = $derived(redisPort());
  const endpoint = $derived({
    ...reachable(overview, page),
    redis: port ? { host: overview.redis.shared ? overview.host : '127.0.0.1', port } : undefined,
    needsToken: (security.value?.authTokenCount ?? 0) > 0,
    needsTls: security.value?.tls ?? false,
  });
  const clientAddress = $derived(address({ ...overview, host: endpoint.host }));
  const programs = $derived(snippets(endpoint));
  const isListening = $derived(overview.broker.state === 'listening');
  const isOutOfReach = $derived(page !== null && !isLoopback(page.hostname) && isLoopback(endpoint.host));
  const hasClient = $derived((overview.everConnected && overview.lastClient !== null) || overview.redis.queues > 0);
  const status = $derived.by(() => {
    if (!isListening) return 'The broker is not listening on';
    return hasClient ? `${overview.lastClient ?? 'A client'} connected to` : 'Waiting for a client on';
  });
</script>

<section class="card" aria-labelledby="snippet-title">
  <div class="head">
    <h2 id="snippet-title">Use the local broker</h2>
    <p class="t2">
      {port
        ? 'Point BullMQ, Bull or a bunqueue client at Onceover. You do not need Redis.'
        : 'Connect with any bunqueue client library.'}
      {#if endpoint.needsToken}Set <code>{TOKEN_VARIABLE}</code> to one of the broker's tokens.{/if}
      {#if endpoint.needsTls}Save the broker's CA certificate as <code>{CA_FILE}</code>.{/if}
      {#if isOutOfReach}These clients can connect only from the broker's own computer.{/if}
    </p>
  </div>
  <Tabs.Root bind:value={tab}>
    <Tabs.List class="tabs" aria-label="Language">
      {#each programs as { id, label } (id)}
        <Tabs.Trigger value={id} class="tab" data-testid="start.tab.{id}">{label}</Tabs.Trigger>
      {/each}
    </Tabs.List>
    {#each programs as program (program.id)}
      <Tabs.Content value={program.id} tabindex={-1}>
        {#if program.id === tab}
          <p class="hstack line sub ruled">
            {program.setup}
            {#if program.install}
              <code class="install" data-testid="start.install">{program.install}</code>
              <span class="push"><CopyButton text={program.install} what="the install command" /></span>
            {/if}
          </p>
          <CodeBlock text={program.code} language={program.language} testid="start.snippet" height={168} flush />
        {/if}
      </Tabs.Content>
    {/each}
  </Tabs.Root>
  <div class="hstack line foot sub">
    <p class="hstack" role="status" data-testid="start.waiting" data-state={hasClient ? 'connected' : 'waiting'}>
      <i class="dot tone-{!isListening ? 'danger' : hasClient ? 'ok' : 'warn'}"></i>
      <span class="cut" title={status}>{status}</span>
      <code data-testid="start.address">{clientAddress}</code>
    </p>
    <CopyButton text={clientAddress} what="the address" testid="start.copy" />
    {#if hasClient && duplicate}
      <button
        class="link push"
        type="button"
        data-testid="start.duplicate"
        onclick={() => go('adds', { open: String(duplicate.seq) })}
      >
        Explain the duplicate
      </button>
    {:else if hasClient && overview.firstAddSeq !== null}
      {const open = $derived(String(overview.firstAddSeq))}
      <button class="link push" type="button" data-testid="start.firstAdd" onclick={() => go('adds', { open })}>
        Show the first add
      </button>
    {/if}
  </div>
</section>

<style>
  .head {
    padding: var(--s4) var(--s4) 0;
  }
  .line {
    min-height: 34px;
    padding: 0 var(--s2) 0 var(--s4);
  }
  .install {
    color: var(--text);
  }
  .foot {
    gap: var(--s1);
    border-top: 1px solid var(--line);
    white-space: nowrap;
  }
  .link {
    min-height: 24px;
    padding: 0 var(--s2);
  }
</style>

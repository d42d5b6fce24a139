<!-- @component The webhooks: which URL is called for which events, and how many calls succeeded. The command
  `AddWebhook` sets the rules for new ones. -->
<script lang="ts">
  import type { WebhookRow } from '../bindings/WebhookRow';
  import type { WebhookVerb } from '../bindings/WebhookVerb';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Moment from '../components/Moment.svelte';
  import { perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural, visible } from '../lib/format';
  import { act, ask, followPulse, live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';

  const EVENTS = ['pushed', 'started', 'completed', 'failed', 'progress', 'alarm'];
  const eventName = (name: string) => (name === 'alarm' ? 'alarm.raised' : `job.${name}`);
  const eventLabel = (name: string) =>
    name.startsWith('alarm') ? 'alert' : name.replace('job.', '').replace('pushed', 'added');

  function summary(row: WebhookRow): string {
    const parts = [`Events: ${row.events.map(eventLabel).join(', ') || 'none'}`];
    if (row.queue !== null) parts.push(`Queue: ${row.queue}`);
    if (row.signed) parts.push('Signed');
    return parts.join(' · ');
  }

  const hooks = new Detail<Awaited<ReturnType<typeof fetchHooks>>>();
  const fetchHooks = () => ask({ type: 'webhooks' });
  const rows = $derived(hooks.value?.rows ?? []);
  let adding = $state(false);
  let removing = $state<WebhookRow | null>(null);
  let url = $state('');
  let queue = $state('');
  let secret = $state('');
  let events = $state<Record<string, boolean>>({ completed: true, failed: true });
  let problem = $state<string | null>(null);

  void hooks.load(fetchHooks, true);
  followPulse(1000, () => void hooks.load(fetchHooks, false));

  const some = (text: string) => (text.trim() === '' ? null : text.trim());

  async function add() {
    problem = null;
    const names = EVENTS.filter((name) => events[name]).map(eventName);
    try {
      const result = await act({
        type: 'addWebhook',
        url: url.trim(),
        events: names,
        queue: some(queue),
        secret: some(secret),
      });
      if (result.ok) {
        toasts.done(result.message);
        url = queue = secret = '';
        adding = false;
      } else problem = result.message;
    } catch (reason) {
      problem = reason instanceof Error ? reason.message : String(reason);
    }
    void hooks.load(fetchHooks, false);
  }

  async function change(row: WebhookRow, verb: Exclude<WebhookVerb, 'remove'>) {
    await perform({ type: 'actOnWebhook', id: row.id, act: verb });
    void hooks.load(fetchHooks, false);
  }
</script>

{#if hooks.error && live.connected}
  <p class="bad" data-testid="webhooks.error">Could not load webhooks. {hooks.error}</p>
{:else if hooks.value && rows.length === 0}
  <p class="t2" data-testid="webhooks.none">No webhooks. Add one to send job events to a URL.</p>
{/if}
{#if rows.length > 0}
  <ul class="card" data-testid="webhooks">
    {#each rows as row (row.id)}
      <li class="card-row" data-webhook={row.url} data-enabled={String(row.enabled)}>
        <div class="line whole">
          <label title={row.enabled ? 'Enabled' : 'Disabled'}>
            <input
              type="checkbox"
              role="switch"
              aria-label="Enable webhook {visible(row.url)}"
              checked={row.enabled}
              disabled={!live.canAct}
              data-testid="webhooks.enabled"
              onchange={() => void change(row, row.enabled ? 'disable' : 'enable')}
            />
          </label>
          <code class={['url', { off: !row.enabled }]} title={visible(row.url)}>{visible(row.url)}</code>
          <CopyButton text={row.url} what="the URL" />
          {#if !live.readOnly}
            <button
              class="btn small push"
              type="button"
              aria-label="Remove webhook {visible(row.url)}"
              disabled={!live.canAct}
              data-testid="webhooks.remove"
              onclick={() => (removing = row)}
            >
              Remove…
            </button>
          {/if}
        </div>
        <div class="sub below">
          {summary(row)} ·
          <span class={['num', { t3: row.successes === 0 }]} data-testid="webhooks.taken">
            {count(row.successes)} delivered
          </span>
          ·
          <span class={['num', { t3: row.failures === 0, bad: row.failures > 0 }]} data-testid="webhooks.failed">
            {count(row.failures)} failed
          </span>
          {#if row.lastTriggered !== null}<span class="t3">· Last sent <Moment at={row.lastTriggered} ago /></span>{/if}
        </div>
        {#if row.lastError !== null}
          <p class="sub bad below cut" title={row.lastError} data-testid="webhooks.lastError">{row.lastError}</p>
        {/if}
      </li>
    {/each}
  </ul>
{/if}
{#if !live.readOnly}
  {#if adding}
    <form
      data-testid="webhooks.form"
      onsubmit={(event) => {
        event.preventDefault();
        void add();
      }}
    >
      <div class="line">
        <input
          class="field mono wide"
          type="text"
          autocomplete="off"
          spellcheck="false"
          placeholder="http://127.0.0.1:3000/hook"
          aria-label="URL"
          data-testid="webhooks.url"
          bind:value={url}
        />
        <input
          class="field mono"
          type="text"
          spellcheck="false"
          placeholder="Queue (optional)"
          aria-label="Queue"
          data-testid="webhooks.queue"
          bind:value={queue}
        />
        <input
          class="field mono"
          type="password"
          autocomplete="off"
          placeholder="Secret (optional)"
          aria-label="Secret"
          data-testid="webhooks.secret"
          bind:value={secret}
        />
      </div>
      <div class="line">
        {#each EVENTS as name (name)}
          <label><input type="checkbox" value={name} bind:checked={events[name]} /> {eventLabel(name)}</label>
        {/each}
      </div>
      {#if problem}<p class="bad" role="alert" data-testid="webhooks.problem">{problem}</p>{/if}
      <div class="line">
        <button class="btn primary" disabled={!live.canAct} data-testid="webhooks.save">Add webhook</button>
        <button class="btn ghost" type="button" onclick={() => ((adding = false), (problem = null))}>Cancel</button>
      </div>
    </form>
  {:else}
    <button
      class="btn add"
      type="button"
      disabled={!live.canAct || rows.length >= (hooks.value?.most ?? 0)}
      title={hooks.value && rows.length >= hooks.value.most
        ? `The limit is ${plural(hooks.value.most, 'webhook')}`
        : undefined}
      data-testid="webhooks.add"
      onclick={() => (adding = true)}
    >
      Add webhook…
    </button>
  {/if}
{/if}

<ConfirmDialog
  bind:open={() => removing !== null, (open) => !open && (removing = null)}
  title="Remove webhook"
  verb="Remove webhook"
  testid="webhooks.dialog"
  run={async (send) => {
    if (removing) await send({ type: 'actOnWebhook', id: removing.id, act: 'remove' });
    void hooks.load(fetchHooks, false);
  }}
>
  <p>
    <code>{visible(removing?.url ?? '')}</code> will no longer receive events, and its delivery counts will be deleted.
  </p>
</ConfirmDialog>

<style>
  .add {
    justify-self: start;
  }
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 10px;
    min-height: 26px;
  }
  .below {
    margin: 0 0 0 40px;
    min-height: 0;
    overflow-wrap: anywhere;
  }
  .whole {
    flex-wrap: nowrap;
  }
  .whole > .btn {
    flex: none;
  }
  .url {
    line-height: 26px;
    overflow: hidden;
    min-width: 0;
    max-width: 480px;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .off {
    color: var(--text3);
  }
  .field {
    width: 150px;
  }
  .wide {
    flex: 1;
  }
  form {
    display: grid;
    gap: 6px;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 2px;
    min-height: 24px;
  }
</style>

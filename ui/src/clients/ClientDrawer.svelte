<!-- @component One program: its connections, the workers it registered, and the jobs it has with their leases. -->
<script lang="ts">
  import type { ClientProcess } from '../bindings/ClientProcess';
  import Drawer from '../components/Drawer.svelte';
  import Outcome from '../story/Outcome.svelte';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import Moment from '../components/Moment.svelte';
  import { second } from '../lib/clock.svelte';
  import { count, plural, rate, timeLeft, visible } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { go, term } from '../lib/route.svelte';

  let { process, onclose }: { process: ClientProcess | null; onclose: () => void } = $props();
</script>

<Drawer label={process ? `Client ${visible(process.label)}` : 'Client'} testid="clients" {onclose}>
  {#snippet title()}
    Client{process?.pid ? ` (PID ${process.pid})` : ''}
  {/snippet}

  {#if !process}
    <p class="note t2" role="status">This client has disconnected.</p>
  {:else}
    <Outcome tone="gray" icon="clients" title={visible(process.label)}>
      <div>
        <button class="btn" type="button" onclick={() => go('adds', { q: term('client', process.label) })}>
          <Icon name="adds" size={16} />View adds
        </button>
      </div>
    </Outcome>
    <dl class="facts-list">
      <dt>Role</dt>
      <dd>{process.roles.join(', ') || 'none yet'}</dd>
      <dt>Connected</dt>
      <dd><Moment at={process.since} log /></dd>
      <dt>Commands</dt>
      <dd>{count(process.commands)} total, currently {rate(process.commandsPerS)}/s</dd>
      <dt>Last command</dt>
      <dd>
        {#if process.lastCommand}<code>{visible(process.lastCommand)}</code>{#if process.lastCommandAt !== null}<span
              class="t2 gap-left"
            >
              <Moment at={process.lastCommandAt} ago />
            </span>{/if}{:else}none yet{/if}
      </dd>
      <dt>Errors</dt>
      <dd class={{ bad: process.errors > 0 }}>{count(process.errors)}</dd>
      <dt>Connection IDs</dt>
      <dd>
        {process.connections
          .slice(0, 40)
          .map((n) => `#${n}`)
          .join(' ')}{process.connections.length > 40 ? ' …' : ''}
      </dd>
    </dl>
    {#if !process.usesRedis || process.leases > 0}
      <h3>{plural(process.leases, process.usesRedis ? 'active bunqueue job' : 'active job')}</h3>
      {#if process.leased.length === 0}<p class="t2">This client is not processing any jobs.</p>{/if}
    {/if}
    <ul data-testid="clients.leases">
      {#each process.leased as lease (lease.id)}
        <li>
          <button class="link" type="button" onclick={() => go('jobs', { open: lease.id })}>
            <Ident text={lease.id} id max={20} />
          </button>
          <span class="t2 cut">{lease.queue}</span>
          <span class="num">
            {lease.endsAt === null
              ? 'no lock'
              : lease.endsAt > second()
                ? `lock expires in ${timeLeft(lease.endsAt - second())}`
                : 'lock expired'}
          </span>
          <span class="t3 num">#{lease.connection}</span>
        </li>
      {/each}
    </ul>
    {#if process.leases > process.leased.length}
      <p class="t3">and {count(process.leases - process.leased.length)} more</p>
    {/if}
    {#each process.workers as worker, i (i)}
      <h3>Worker {visible(worker.name)}</h3>
      <dl class="facts-list" data-testid="clients.worker">
        <dt>Host</dt>
        <dd>{visible(worker.host || 'not reported')}</dd>
        <dt>Queues</dt>
        <dd>{worker.queues.map((id) => queueText(id)).join(', ')}</dd>
        {#if worker.concurrency !== null && worker.active !== null && worker.processed !== null && worker.failed !== null}
          <dt>Concurrency</dt>
          <dd>{count(worker.concurrency)}</dd>
          <dt>Jobs</dt>
          <dd>
            {count(worker.active)} active, {count(worker.processed)} completed, {count(worker.failed)} failed
            <span style:white-space="nowrap">(self-reported)</span>
          </dd>
        {/if}
        <dt>Last seen</dt>
        <dd><Moment at={worker.lastSeenAt} ago /></dd>
      </dl>
    {/each}
  {/if}
</Drawer>

<style>
  .note {
    margin-top: 10px;
  }
  li {
    display: grid;
    grid-template-columns: 84px 1fr auto auto;
    align-items: center;
    gap: 8px;
    min-height: 26px;
    border-bottom: 1px solid var(--line);
  }
  .link {
    min-height: 24px;
    text-align: left;
  }
</style>

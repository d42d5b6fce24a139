<!-- @component The Activity tab: the changes made through Onceover, newest first. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import { untrack } from 'svelte';
  import Banner from '../components/Banner.svelte';
  import Icon from '../components/Icon.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import Segmented from '../controls/Segmented.svelte';
  import { dayName } from '../lib/calendar';
  import { settings } from '../lib/settings.svelte';
  import ActivityEntry from './ActivityEntry.svelte';
  import { ActivityLog, groupByDay } from './activityLog.svelte';
  import PanelBody from './PanelBody.svelte';

  /** Other processes write to the log without notifying this one, so the tab polls. */
  const POLL_MS = 2_000;
  const SCOPES = [
    { value: 'current', label: 'This connection' },
    { value: 'all', label: 'All connections' },
  ];
  const FORMATS = [
    { format: 'csv', label: 'Export as CSV' },
    { format: 'ndjson', label: 'Export as NDJSON' },
  ] as const;

  let scope = $state('current');
  const log = $derived(new ActivityLog(scope === 'all'));
  const page = $derived(log.page);
  const utc = $derived(settings.times === 'utc');
  const days = $derived(groupByDay(page?.rows ?? [], (at) => dayName(at, Date.now(), utc)));
  let canListAll = $state(false);

  $effect(() => {
    const current = log;
    untrack(() => void current.refresh());
    const timer = setInterval(() => document.hidden || void current.refresh(), POLL_MS);
    return () => clearInterval(timer);
  });
  // The control must keep the focus while the other scope loads.
  $effect(() => {
    if (page) canListAll = page.canListAll;
  });
</script>

<div class="toolbar hstack ruled">
  {#if canListAll}<Segmented bind:value={scope} options={SCOPES} label="Connections" testid="activity.scope" />{/if}
  <DropdownMenu.Root>
    <DropdownMenu.Trigger class="btn small ghost push" disabled={!page?.rows.length} data-testid="activity.export">
      <Icon name="download" size={16} />Export
    </DropdownMenu.Trigger>
    <DropdownMenu.Portal>
      <DropdownMenu.Content class="popup menu" align="end" sideOffset={4} collisionPadding={8} loop>
        {#each FORMATS as { format, label } (format)}
          <DropdownMenu.Item
            class="menu-item"
            data-testid="activity.export.{format}"
            onSelect={() => void log.export(format)}
          >
            {label}
          </DropdownMenu.Item>
        {/each}
      </DropdownMenu.Content>
    </DropdownMenu.Portal>
  </DropdownMenu.Root>
</div>
{#if log.error}
  <Banner kind="bad" testid="activity.error"><span>Cannot load the activity log. {log.error}</span></Banner>
{/if}
{#if page}
  {#if page.notice}<Banner kind="warn" testid="activity.notice"><span>{page.notice}</span></Banner>{/if}
  <PanelBody label="Activity" note="Changes made through Onceover's UI, command line or MCP server.">
    {#each days as { day, rows }, index (index)}
      <h2 class="group-head">{day}{utc ? ' (UTC)' : ''}</h2>
      <ul>
        {#each rows as row (row.id)}<ActivityEntry {row} />{/each}
      </ul>
    {:else}
      <div class="empty" data-testid="activity.empty">
        <EmptyState icon="history" title="No activity">
          <p>Changes such as releasing a key or pausing a queue appear here.</p>
        </EmptyState>
      </div>
    {/each}
    {#if page.next !== null}
      <button class="btn small older" type="button" data-testid="activity.more" onclick={() => void log.loadOlder()}>
        Show older
      </button>
    {/if}
  </PanelBody>
{/if}

<style>
  .toolbar {
    flex: none;
    height: 44px;
    padding: 0 var(--s2) 0 var(--s4);
  }
  .empty {
    padding: var(--s4) 0;
  }
  .older {
    margin: var(--s3) var(--s4);
  }
</style>

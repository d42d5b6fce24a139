<!-- @component One entry of the activity log: what was changed, on which connection, by which tool, and the outcome. -->
<script lang="ts">
  import type { ActivityRow } from '../bindings/ActivityRow';
  import Sentence from '../components/Sentence.svelte';
  import { timeOfDay } from '../lib/calendar';
  import { momentTitle, visible } from '../lib/format';
  import type { IconName } from '../lib/icons';
  import { colorOf, nameOf, placeOf } from '../lib/places.svelte';
  import { hrefTo } from '../lib/links';
  import { route } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import LogRow from './LogRow.svelte';
  import { closeAlerts } from './panel.svelte';

  let { row }: { row: ActivityRow } = $props();

  const SOURCES: Record<ActivityRow['source'], string> = {
    desktop: 'Desktop app',
    web: 'Web UI',
    cli: 'Command line',
    mcp: 'MCP',
  };
  const OUTCOMES: Record<ActivityRow['outcome'], { label: string; tone: string } | null> = {
    done: null,
    partial: { label: 'Partly done', tone: 'warn' },
    readOnly: { label: 'Refused: read-only', tone: 'warn' },
    failed: { label: 'Failed', tone: 'danger' },
    unconfirmed: { label: 'Unconfirmed', tone: 'warn' },
  };
  const ACTIONS: [IconName, string[]][] = [
    ['plus', ['add']],
    ['redo', ['replay', 'retry', 'return']],
    ['pause', ['pause']],
    ['live', ['resume', 'promote']],
    ['trash', ['clean', 'drain', 'obliterate', 'remove', 'reset']],
    ['keys', ['release', 'restore-keys', 'set-ttl']],
    ['unlock', ['allow-changes']],
    ['eye', ['capture']],
    ['rules', ['rule']],
    ['stateDelayed', ['schedule']],
    ['settings', ['limits', 'webhook', 'setting']],
    ['database', ['backup', 'restore', 'import', 'move']],
  ];

  const icon = $derived(ACTIONS.find(([, actions]) => actions.includes(row.action))?.[0] ?? 'edit');
  const outcome = $derived(OUTCOMES[row.outcome]);
  const server = $derived.by(() => {
    if (row.isLocal) return { name: 'Local broker', tone: 'ok' };
    const connection = placeOf(row.server);
    return connection ? { name: nameOf(connection), tone: colorOf(connection) } : { name: row.server, tone: 'gray' };
  });
</script>

<LogRow
  {icon}
  tone={outcome?.tone ?? 'gray'}
  heading={row.summary}
  data-testid="activity.row"
  data-action={row.action}
  data-source={row.source}
  data-outcome={row.outcome}
>
  {#if outcome || row.detail}
    <p class="t2">
      {#if outcome}<b class="toned tone-{outcome.tone}">{outcome.label}.</b>{/if}
      {#if row.detail}<Sentence text={row.detail} />{/if}
    </p>
  {/if}
  <i class="dot tone-{server.tone}"></i>
  <span title={visible(row.server)}>{visible(server.name)}</span> · {SOURCES[row.source]}
  {#if row.change && (route.place.at ? row.server === route.place.at : row.isLocal)}
    · <a
      href={hrefTo('jobs', { state: 'removed', change: row.change })}
      data-testid="activity.savedJobs"
      onclick={() => closeAlerts()}
    >
      Show removed jobs
    </a>
  {/if}
  {#snippet end()}
    <time class="sub num" datetime={new Date(row.at).toISOString()} title={momentTitle(row.at)}>
      {timeOfDay(row.at, settings.times === 'utc')}
    </time>
  {/snippet}
</LogRow>

<style>
  p {
    margin-bottom: 2px;
  }
  .dot {
    margin-right: 3px;
  }
</style>

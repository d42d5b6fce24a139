<!-- @component The Alerts tab: active alerts, resolved alerts, and what is muted. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { ActiveAlert } from '../bindings/ActiveAlert';
  import type { AlertsView } from '../bindings/AlertsView';
  import type { MutedQueue } from '../bindings/MutedQueue';
  import Banner from '../components/Banner.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { dayAndTime } from '../lib/calendar';
  import { second } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { plural, visible } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, live } from '../lib/live.svelte';
  import { settings } from '../lib/settings.svelte';
  import ActiveAlertRow from './ActiveAlertRow.svelte';
  import { openHistory, setMuted, type Mute } from './alertActions';
  import { alertDetails } from './alertText';
  import AlertTypes from './AlertTypes.svelte';
  import LogRow from './LogRow.svelte';
  import PanelBody from './PanelBody.svelte';

  const RESOLVED_PAGE = 10;

  const alerts = new Detail<AlertsView>();
  let resolvedLimit = $state(RESOLVED_PAGE);
  let loaded: { revision: number | undefined; count: number | undefined } | null = null;
  let loading = false;

  const view = $derived(alerts.value);
  const utc = $derived(settings.times === 'utc');
  const active = $derived(view?.active.filter((alert) => !alert.muted) ?? []);
  const current = $derived(active.filter((alert) => !alert.dormant));
  const dormant = $derived(active.filter((alert) => alert.dormant));
  const activeCount = $derived(live.overview?.alerts.count);

  // The revision changes with every add, so it is checked only once a second, or when the number of alerts changes.
  $effect(() => {
    void [second(), activeCount];
    untrack(() => void refresh());
  });

  async function refresh(): Promise<void> {
    // New alerts would push an open menu out of view.
    if (document.querySelector('.alerts-panel [aria-haspopup="menu"][aria-expanded="true"]')) return;
    const latest = { revision: live.overview?.revision, count: activeCount };
    const isCurrent =
      loaded?.revision === latest.revision && loaded?.count === latest.count && !alerts.error && !view?.checking;
    if (loading || (loaded && (isCurrent || document.hidden))) return;
    [loaded, loading] = [latest, true];
    await alerts.load(() => ask({ type: 'alerts' }), false);
    loading = false;
  }

  /** One kind of finding can have several rows in a queue. */
  function rowKey({ kind, queue }: ActiveAlert, index: number, rows: ActiveAlert[]): string {
    const earlier = rows.slice(0, index).filter((alert) => alert.kind === kind && alert.queue === queue);
    return `${kind}/${earlier.length}/${queue}`;
  }

  function mutedText({ queue, only, until }: MutedQueue, now: number): string {
    const end = until === null ? 'you unmute it' : dayAndTime(until, now, utc, true);
    const hidden =
      view?.active.filter((alert) => alert.queue === queue && (!only || only[0] === alert.kind)).length ?? 0;
    return `Muted until ${end}${hidden > 0 ? ` · ${plural(hidden, 'active alert')} hidden` : ''}`;
  }
</script>

{#snippet unmute(request: Mute, name: string)}
  {#if !live.readOnly}
    <button
      class="btn small"
      type="button"
      aria-label="Unmute {name}"
      data-testid="alerts.unmute"
      onclick={() => void setMuted(request)}
    >
      Unmute
    </button>
  {/if}
{/snippet}

{#if alerts.error}
  <Banner kind="bad" testid="alerts.error"><span>Cannot load alerts. {alerts.error}</span></Banner>
{:else if view && !live.connected}
  <Banner kind="warn" testid="alerts.stale"><span>Not connected. These alerts may be out of date.</span></Banner>
{/if}
{#if view}
  {#if view.storageError}<Banner kind="warn" testid="alerts.storage"><span>{view.storageError}</span></Banner>{/if}
  <PanelBody label="Alerts" note={view.note}>
    <h2 class="group-head">Active</h2>
    <ul>
      {#each current as alert, index (rowKey(alert, index, current))}
        <ActiveAlertRow {alert} />
      {/each}
      {#if dormant.length > 0}
        <li>
          <details data-testid="alerts.dormant">
            <summary class="plain t2">
              Untouched for over a week: jobs or keys in {plural(
                new Set(dormant.map(({ queue }) => queue)).size,
                'queue',
              )}
            </summary>
            <ul>
              {#each dormant as alert, index (rowKey(alert, index, dormant))}
                <ActiveAlertRow {alert} />
              {/each}
            </ul>
          </details>
        </li>
      {/if}
      {#each view.unjudged as { queue, text } (queue)}
        <li class="plain t2" data-testid="alerts.unjudged">
          <b>Cannot judge {queueText(queue)}.</b>
          <Sentence {text} />
        </li>
      {/each}
      {#if view.checking}
        <li class="plain t2" data-testid="alerts.checking">Checking…</li>
      {:else if active.length + view.unjudged.length === 0}
        <li class="plain hstack t2" data-testid="alerts.none">
          <span class="good"><Icon name="check" size={16} /></span>
          {view.active.length > 0 ? 'All active alerts are muted' : 'No active alerts'}
        </li>
      {/if}
      {#if view.moreActive > 0}<li class="plain sub">{plural(view.moreActive, 'more alert')} not listed</li>{/if}
    </ul>

    <h2 class="group-head">Resolved <span class="push sub">Last 7 days</span></h2>
    <ul>
      {#each view.resolved.slice(0, resolvedLimit) as alert, index (index)}
        <LogRow
          icon={alert.end === 'resolved' ? 'check' : 'stateDelayed'}
          tone={alert.end === 'resolved' ? 'ok' : 'gray'}
          heading={visible(alert.title)}
          data-testid="alerts.resolved"
          data-kind={alert.kind}
          data-cause={alert.kind}
          data-queue={alert.queue}
        >
          {alertDetails(alert, view.now, utc)}
          {#if alert.end === 'lastSeen'}<br />Still active when Onceover could last check it{/if}
          {#snippet end()}
            <button class="link" type="button" data-testid="alerts.history" onclick={() => openHistory(alert)}>
              View history
            </button>
          {/snippet}
        </LogRow>
      {:else}
        <li class="plain t3">No resolved alerts</li>
      {/each}
      {#if view.resolved.length > resolvedLimit}
        <li class="plain">
          <button class="btn small" type="button" data-testid="alerts.more" onclick={() => (resolvedLimit = Infinity)}>
            Show {view.resolved.length - resolvedLimit} more
          </button>
        </li>
      {:else if view.moreResolved > 0}
        <li class="plain sub">
          {plural(view.moreResolved, 'older alert')} not listed. Select a queue in History to see more.
        </li>
      {/if}
    </ul>

    {#if view.mutedQueues.length + view.mutedCauses.length > 0}
      <h2 class="group-head">{view.mutedCauses.length > 0 ? 'Muted' : 'Muted queues'}</h2>
      <ul>
        {#each view.mutedQueues as mute (`${mute.only?.[0]}/${mute.queue}`)}
          {const { queue, only } = $derived(mute)}
          {const name = $derived(`${only ? `${only[1]} in ` : ''}${queueText(queue)}`)}
          <LogRow icon="mute" tone="gray" heading={name} data-testid="alerts.muted" data-queue={queue}>
            {mutedText(mute, view.now)}
            {#snippet end()}{@render unmute(
                { type: 'muteQueue', queue, kind: only?.[0], muted: false },
                name,
              )}{/snippet}
          </LogRow>
        {/each}
        {#each view.mutedCauses as { cause, title } (cause)}
          <LogRow icon="mute" tone="gray" heading={title} data-testid="alerts.muted" data-cause={cause}>
            Muted on all queues
            {#snippet end()}{@render unmute({ type: 'muteAlarm', cause, muted: false }, title)}{/snippet}
          </LogRow>
        {/each}
      </ul>
    {/if}
    <AlertTypes undetected={view.undetected} />
  </PanelBody>
{:else if !alerts.error}
  <p class="plain t2">Checking…</p>
{/if}

<style>
  h2 .sub {
    font-weight: 400;
  }
  summary {
    cursor: pointer;
  }
  .plain {
    gap: var(--s3);
    padding: var(--s3) var(--s4);
    border-bottom: 1px solid var(--line);
  }
</style>

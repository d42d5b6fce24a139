<!-- @component An active alert, with its start time, its fix, and a menu that mutes it. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import type { ActiveAlert } from '../bindings/ActiveAlert';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { dayAndTime } from '../lib/calendar';
  import { timeSince } from '../lib/clock.svelte';
  import { age, visible } from '../lib/format';
  import { queueBadge } from '../lib/libraries.svelte';
  import { live } from '../lib/live.svelte';
  import { settings } from '../lib/settings.svelte';
  import { fixLabel, openFix, setMuted } from './alertActions';
  import { toneOf } from './alertText';

  let { alert }: { alert: ActiveAlert } = $props();

  const DURATIONS = [
    { id: 'hour', label: 'For 1 hour', forMs: 3_600_000 },
    { id: 'day', label: 'For 1 day', forMs: 86_400_000 },
    { id: 'forever', label: 'Until I unmute', forMs: undefined },
  ];

  const now = $derived(timeSince(alert.startedAt));

  function ago(at: number): string {
    const ms = timeSince(at) - at;
    return ms < 1_000 ? 'just now' : `${age(ms)} ago`;
  }
</script>

<li data-testid="alerts.active" data-kind={alert.kind} data-cause={alert.cause ?? alert.kind} data-queue={alert.queue}>
  <span class="icon toned tone-{toneOf(alert.severity)}"><Icon name="warn" size={16} /></span>
  <div class="grow">
    <div class="hstack heading">
      <b class="grow">
        {visible(alert.title)}{#if queueBadge(alert.queue)}<span class="library gap-left">
            {queueBadge(alert.queue)}
          </span>{/if}
      </b>
      <time
        class="sub num"
        datetime={new Date(alert.startedAt).toISOString()}
        title={dayAndTime(alert.startedAt, now, settings.times === 'utc')}
      >
        {alert.startKnown ? 'Started' : 'First seen'}
        {ago(alert.startedAt)}
      </time>
    </div>
    <p class="t2"><Sentence text={alert.text} /></p>
    {#if alert.queue}
      <div class="hstack actions">
        <button class="btn small" type="button" data-testid="alerts.fix" onclick={() => void openFix(alert)}>
          {fixLabel(alert)}
        </button>
        {#if alert.lastAt !== null && ago(alert.lastAt) !== ago(alert.startedAt)}
          <span class="sub num">Last affected {ago(alert.lastAt)}</span>
        {/if}
        {#if !live.readOnly}
          <DropdownMenu.Root>
            <DropdownMenu.Trigger class="btn small ghost push" data-testid="alerts.mute">
              <Icon name="mute" size={16} />Mute queue
            </DropdownMenu.Trigger>
            <DropdownMenu.Portal>
              <DropdownMenu.Content class="popup menu" align="end" sideOffset={4} collisionPadding={8} loop>
                <DropdownMenu.Group>
                  <DropdownMenu.GroupHeading class="menu-note">Mute this queue</DropdownMenu.GroupHeading>
                  {#each DURATIONS as { id, label, forMs } (id)}
                    <DropdownMenu.Item
                      class="menu-item"
                      data-testid="alerts.mute.{id}"
                      onSelect={() => void setMuted({ type: 'muteQueue', queue: alert.queue, muted: true, forMs })}
                    >
                      {label}
                    </DropdownMenu.Item>
                  {/each}
                </DropdownMenu.Group>
                <DropdownMenu.Separator class="menu-line" />
                <DropdownMenu.Item
                  class="menu-item"
                  data-testid="alerts.mute.kind"
                  onSelect={() =>
                    void setMuted({ type: 'muteQueue', queue: alert.queue, kind: alert.kind, muted: true })}
                >
                  Mute only this kind of alert on this queue
                </DropdownMenu.Item>
                {#if alert.cause}
                  {const cause = $derived(alert.cause)}
                  <DropdownMenu.Item
                    class="menu-item"
                    data-testid="alerts.mute.type"
                    onSelect={() => void setMuted({ type: 'muteAlarm', cause, muted: true })}
                  >
                    Mute similar alerts on all queues
                  </DropdownMenu.Item>
                {/if}
              </DropdownMenu.Content>
            </DropdownMenu.Portal>
          </DropdownMenu.Root>
        {/if}
      </div>
    {/if}
  </div>
</li>

<style>
  li {
    display: flex;
    gap: var(--s3);
    padding: 9px var(--s4);
    border-bottom: 1px solid var(--line);
  }
  .icon {
    display: flex;
    padding-top: 2px;
  }
  .heading {
    align-items: baseline;
  }
  time {
    white-space: nowrap;
  }
  .actions {
    margin: 6px -8px 0 0;
  }
</style>

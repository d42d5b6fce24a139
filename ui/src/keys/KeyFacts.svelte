<!-- @component A key's owner, TTL and counters. -->
<script lang="ts">
  import type { JobDetail } from '../bindings/JobDetail';
  import type { KeyDetail } from '../bindings/KeyDetail';
  import Ident from '../components/Ident.svelte';
  import Moment from '../components/Moment.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import Highlighted from '../controls/Highlighted.svelte';
  import { brokerNow, second } from '../lib/clock.svelte';
  import { clock, count, middle, plural, span, timeLeft, visible } from '../lib/format';
  import { hrefTo } from '../lib/links';
  import { here } from '../lib/places.svelte';
  import { settings } from '../lib/settings.svelte';
  import { strategyName } from '../lib/words';

  interface Props {
    key: KeyDetail;
    /** The owner, if it has been loaded. */
    job: JobDetail | null;
  }
  let { key, job }: Props = $props();

  const PREVIEW_CHARS = 120;
  const row = $derived(key.row);
  const duplicates = $derived.by(() => {
    if (here()) return row.collapsed === 0 ? 'None seen' : `At least ${plural(row.collapsed, 'add')}`;
    return (
      plural(row.collapsed, 'add') + (row.dataDiffers > 0 ? `, ${count(row.dataDiffers)} with a different payload` : '')
    );
  });
</script>

<dl class="facts-list" data-testid="keys.holds" data-owner={row.ownerId} data-generation={row.generation}>
  <dt>Owner</dt>
  <dd>
    {#if row.ownerId === ''}None
    {:else if row.ownerState === 'gone'}<span>Job <Ident text={row.ownerId} id max={26} /></span>
    {:else}
      <a href={hrefTo('jobs', { open: row.ownerId })} data-testid="keys.ownerLink">
        Job <Ident text={row.ownerId} id max={26} />
      </a>
    {/if}
  </dd>
  {#if job}
    <dt>Job name</dt>
    <dd>{visible(job.row.name)}</dd>
    {#if job.data.text}
      <dt>Payload</dt>
      <dd class="mono"><Highlighted text={middle(job.data.text.replace(/\n\s*/g, ' '), PREVIEW_CHARS)} /></dd>
    {/if}
  {/if}
  {#if row.kind !== 'jobId'}
    <dt>Expires</dt>
    <dd>
      <TimeLeft
        expiresAt={row.expiresAt}
        ttlMs={row.ttlMs}
        isMinimum={row.ttlIsMinimum}
        held={row.ownerId !== ''}
        stuck={row.stuck}
      />
      {#if row.ttlIsMinimum}
        <div class="t2">The server does not report extensions.</div>
      {:else if row.expiresAt !== null}
        <div class="t2">At {clock(row.expiresAt, brokerNow(), settings.times === 'utc', false)}</div>
      {/if}
    </dd>
    <dt>Strategy</dt>
    <dd>{strategyName(row.strategy)}{row.ttlMs === null ? '' : `, TTL ${span(row.ttlMs)}`}</dd>
  {/if}
  {#if row.registeredAt !== null}
    <dt>Acquired</dt>
    <dd title="Generation {row.generation}"><Moment at={row.registeredAt} ago /></dd>
  {/if}
  <dt>Deduplicated</dt>
  <dd data-testid="keys.collapsed">{duplicates}</dd>
  {#if row.extended > 0}
    <dt>Extended</dt>
    <dd>{plural(row.extended, 'time')}</dd>
  {/if}
  {#if row.replaced > 0}
    <dt>Replaced</dt>
    <dd>{plural(row.replaced, 'time')}</dd>
  {/if}
  {#if key.worker}
    {const { name, gone, leaseEndsAt } = $derived(key.worker)}
    <dt>Worker</dt>
    <dd>
      <code>{visible(name)}</code>
      {#if gone}<span class="bad">(disconnected)</span>{/if}
      {#if leaseEndsAt !== null}
        <div class="t2">
          Lock {leaseEndsAt > second() ? `expires in ${timeLeft(leaseEndsAt - second())}` : 'expired'}
        </div>
      {/if}
    </dd>
  {/if}
  {#if key.hashedText !== null}
    <dt>Hashed text</dt>
    <dd><code>{visible(key.hashedText)}</code></dd>
  {/if}
</dl>

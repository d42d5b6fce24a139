<!-- @component One cell of the Queues table. -->
<script lang="ts">
  import type { QueueRow } from '../bindings/QueueRow';
  import Icon from '../components/Icon.svelte';
  import MoreMenu from '../components/MoreMenu.svelte';
  import Sparkline from '../components/Sparkline.svelte';
  import Unknown from '../components/Unknown.svelte';
  import { secondsSince, timeSince } from '../lib/clock.svelte';
  import { age, count, middle, visible } from '../lib/format';
  import { badgeWidth, queueBadge, queueText } from '../lib/libraries.svelte';
  import { queueLabel } from '../lib/queueId';
  import { sum } from '../lib/spark';
  import { textWidth } from '../lib/textWidth';
  import { isCount, RULE_BADGE_PX } from './columns';
  import { QUEUE_ACTIONS } from './queueActions.svelte';
  import { isKnown, rateBesideStatus, rateOf } from './status';
  import StatusBadge from './StatusBadge.svelte';

  interface Props {
    row: QueueRow;
    column: string;
    /** The cell's inner width, in px. */
    width: number;
    /** When the row was read, by the server's clock. */
    now: number;
  }
  let { row, column, width, now }: Props = $props();

  /** Cuts a long name in the middle, because related queues often differ at the end. */
  function fittedName(): string {
    const name = visible(queueLabel(row.name));
    const share = (width - badgeWidth(row.name) - (row.rule ? RULE_BADGE_PX : 0)) / textWidth(name);
    return share >= 1 || width <= 0 ? name : middle(name, Math.max(8, Math.floor(name.length * share) - 2));
  }

  function duplicateShare(): string {
    if (sum(row.added) + sum(row.collapsed) === 0) return '';
    const passed = secondsSince(now);
    const [created, duplicates] = [sum(row.added.slice(passed)), sum(row.collapsed.slice(passed))];
    return created + duplicates > 0 ? `${Math.round((100 * duplicates) / (created + duplicates))}%` : '';
  }
</script>

{#if column === 'name'}
  <span class="hstack">
    <span class="name medium cut" dir="auto" title={queueText(row.name)} data-testid="ident">{fittedName()}</span>
    {#if queueBadge(row.name)}<span class="library" data-testid="library">{queueBadge(row.name)}</span>{/if}
    {#if row.rule}
      <span class="badge tone-dedup" title={visible(row.rule.text.replaceAll('`', ''))} data-testid="queues.rule">
        <Icon name="rules" size={13} />Rule
      </span>
    {/if}
  </span>
{:else if column === 'note'}
  <span class="hstack">
    <StatusBadge {row} />{#if rateBesideStatus(row)}<span class="sub" title="Rate limit: {rateOf(row)}">
        {rateBesideStatus(row)}
      </span>{/if}
  </span>
{:else if isCount(column) && !isKnown(row, column)}
  <Unknown />
{:else if isCount(column)}
  {const value = $derived(row[column] ?? 0)}
  <span class={{ t3: value === 0, bad: column === 'failed' && value > 0, medium: column === 'waiting' }}>
    {count(value)}
  </span>{#if column === 'active' && row.limits.concurrency !== null}<span class="t3" title="Concurrency limit">
      &nbsp;/&nbsp;{count(row.limits.concurrency)}
    </span>{/if}
{:else if column === 'collapsed'}
  <span class="t2">{duplicateShare()}</span>
{:else if column === 'oldest' && row.oldestWaitingAt !== null}
  <span class="t2">{age(timeSince(row.oldestWaitingAt) - row.oldestWaitingAt)}</span>
{:else if column === 'oldest' && row.waiting > 0}
  <Unknown />
{:else if column === 'spark'}
  <Sparkline at={now} added={row.added} ended={row.ended} />
{:else if column === 'actions'}
  <!-- The table reuses cells, and an open menu must not pass to another queue. -->
  {#key row.name}<MoreMenu
      testid="queues"
      label="Actions for queue {queueText(row.name)}"
      actions={QUEUE_ACTIONS}
      {row}
    />{/key}
{/if}

<style>
  /* Tabular figures also widen hyphens. */
  .name {
    font-variant-numeric: normal;
  }
</style>

<!-- @component A history as a list of events, oldest first. A group of events expands in place. -->
<script lang="ts">
  import { SvelteSet } from 'svelte/reactivity';
  import Sentence from '../components/Sentence.svelte';
  import { clock, momentTitle, plural, took, visibleLines } from '../lib/format';
  import { settings } from '../lib/settings.svelte';
  import EventList from './EventList.svelte';
  import type { Row } from './events';

  interface Props {
    rows: Row[];
    now: number;
    selected?: number | null;
    /** Returns the URL of an add. */
    hrefOf: (seq: number) => string;
  }
  let { rows, now, selected = null, hrefOf }: Props = $props();

  /** A group shows its newest events first, and this many more on each request. */
  const PAGE_ROWS = 25;
  /** A row this soon after the last time of day shows its offset from that time. */
  const OFFSET_MAX_MS = 10_000;
  const TONES: Record<Row['kind'], string> = {
    created: 'ok',
    completed: 'ok',
    replaced: 'accent',
    started: 'accent',
    duplicate: 'dedup',
    deferred: 'dedup',
    rejected: 'danger',
    failed: 'danger',
    interrupted: 'warn',
    unknown: 'gray',
    other: 'gray',
  };

  const expanded = new SvelteSet<string>();
  let limit = $state(PAGE_ROWS);
  const shown = $derived(rows.slice(-limit));
  const times = $derived.by(() => {
    let anchor = -Infinity;
    return shown.map(({ at, isUntimed }) => {
      if (isUntimed) return '';
      if (at === undefined) return 'now';
      if (at - anchor < OFFSET_MAX_MS) return `+${took(at - anchor)}`;
      anchor = at;
      return clock(at, now, settings.times === 'utc', false);
    });
  });
  /** A group keeps its name while it grows. */
  const nameOf = ({ at, events }: Row) => `${at} ${events?.[0]?.text}`;
  const toggle = (name: string) => expanded.delete(name) || expanded.add(name);
</script>

{#if rows.length > limit}
  <button class="link" type="button" onclick={() => (limit += PAGE_ROWS)}>
    {plural(rows.length - limit, 'earlier event')}
  </button>
{/if}
<ol>
  {#each shown as row, index (index)}
    {const isOpen = $derived(row.events !== undefined && expanded.has(nameOf(row)))}
    {const isSelected = $derived(selected !== null && row.seq === selected)}
    <li data-testid="timeline.event" data-kind={row.kind}>
      <div class="event tone-{TONES[row.kind]}" aria-current={isSelected || undefined}>
        <span class="t2 num time" title={row.at === undefined ? undefined : momentTitle(row.at)}>{times[index]}</span>
        <i class={{ hollow: row.kind === 'unknown' }}></i>
        <div>
          {#if row.events}
            <button class="link" type="button" aria-expanded={isOpen} onclick={() => toggle(nameOf(row))}>
              <Sentence text={row.text} />
            </button>
          {:else if row.seq !== undefined && !isSelected}<a href={hrefOf(row.seq)}><Sentence text={row.text} /></a>
          {:else}<Sentence text={row.text} />{/if}
          {#if row.detail}<div class="t2 detail"><Sentence text={row.detail} /></div>{/if}
          {#if row.payload}
            <details class="t2 detail">
              <summary>Payload received</summary>
              <pre data-testid="timeline.payload">{visibleLines(row.payload)}</pre>
            </details>
          {/if}
          {#if row.stack}
            <details class="t2 detail">
              <summary>Stack trace</summary>
              <pre data-testid="timeline.stack">{visibleLines(row.stack)}</pre>
            </details>
          {/if}
        </div>
      </div>
      {#if isOpen && row.events}<div class="members"><EventList rows={row.events} {now} {hrefOf} /></div>{/if}
    </li>
  {/each}
</ol>

<style>
  ol {
    list-style: none;
  }
  .event {
    display: grid;
    grid-template-columns: 58px 8px minmax(0, 1fr);
    gap: var(--s2);
    margin-inline: -8px;
    padding: 3px 8px;
    border-radius: 6px;
    overflow-wrap: anywhere;
  }
  [aria-current] {
    background: var(--sel);
  }
  .time {
    font-size: 12px;
    text-align: right;
  }
  i {
    height: 8px;
    margin-top: 6px;
    border: 1.5px solid var(--f);
    border-radius: 50%;
    background: var(--f);
  }
  .hollow {
    background: none;
  }
  a {
    color: inherit;
  }
  button {
    text-align: left;
    white-space: normal;
  }
  .tone-danger > div,
  .tone-danger button {
    color: var(--danger);
  }
  .tone-danger button {
    text-decoration: underline dotted;
  }
  .detail {
    font-size: 12px;
  }
  summary {
    min-height: 24px;
    cursor: pointer;
  }
  pre {
    white-space: pre-wrap;
  }
  .members {
    margin-left: var(--s1);
    padding-left: var(--s2);
    border-left: 2px solid var(--line2);
  }
</style>

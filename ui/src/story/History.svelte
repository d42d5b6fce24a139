<!-- @component The History section of a drawer: counts, then the events. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import EventList from './EventList.svelte';
  import { shorten, type Row } from './events';

  interface Props {
    summary: string;
    rows: Row[];
    now: number;
    selected?: number | null;
    hrefOf: (seq: number) => string;
    /** Shown beside the heading. */
    link?: Snippet;
    /** Shown below the events. */
    children?: Snippet;
  }
  let { summary, rows, now, selected = null, hrefOf, link, children }: Props = $props();
</script>

<section class="story-section" aria-label="History" data-testid="timeline">
  <div class="story-head">
    <h3>History</h3>
    <span class="sub num grow" data-testid="timeline.counts">{summary}</span>
    {@render link?.()}
  </div>
  <EventList rows={shorten(rows, selected)} {now} {selected} {hrefOf} />
  {@render children?.()}
</section>

<!-- @component The log of a run: when, in which lane, what was decided, and the sentence. It follows its end until one scrolls up. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { plural } from '../lib/format';
  import { CHIPS } from '../lib/words';
  import { seconds } from './layout';

  let { run }: { run: PlayRun } = $props();

  /** One text, so that a new run with the same lanes changes nothing in the lines. */
  const joined = $derived(run.lanes.map((lane) => lane.title).join('\n'));
  const titles = $derived(joined.split('\n'));

  let list = $state<HTMLElement>();
  let follows = true;

  $effect(() => {
    if (run.lines.length > 0 && list && follows) list.scrollTop = list.scrollHeight;
  });
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so it must be reachable by keyboard) -->
<div
  class="log"
  role="log"
  aria-live="off"
  aria-label="Event log"
  tabindex="0"
  data-testid="playground.log"
  bind:this={list}
  onscroll={() => {
    if (list) follows = list.scrollHeight - list.scrollTop - list.clientHeight < 30;
  }}
>
  {#if run.linesDropped > 0}<p class="t3">{plural(run.linesDropped, 'earlier line')} not shown</p>{/if}
  {#each run.lines as line (line.n)}
    <div class="entry" data-testid="playground.line" data-lane={line.lane}>
      <span class="t3 num">t={seconds(line.t)}</span>
      <span class="cut t2" title={line.lane === null ? undefined : titles[line.lane]}>
        {#if line.lane !== null}{line.lane + 1}. {titles[line.lane] ?? ''}{/if}
      </span>
      <span>
        {#if line.chip}<WordMark word={CHIPS[line.chip]} />{/if}
      </span>
      <span class={{ note: line.lane === null, t2: line.lane !== null && !line.chip }}>
        <Sentence text={line.text} />
      </span>
    </div>
  {/each}
</div>

<style>
  .log {
    flex: 1 1 84px;
    min-height: 50px;
    overflow: auto;
    padding: 0 var(--s4) var(--s1);
    border-top: 1px solid var(--line);
    background: var(--bg1);
    font-size: 12px;
    line-height: 16px;
    /* A layer of its own, in which only what is in sight is painted: the pictures beside it change twenty times a second. */
    will-change: transform;
  }
  /* Fades a line that is partly scrolled out. */
  .log::before {
    content: '';
    position: sticky;
    top: 0;
    z-index: 1;
    display: block;
    height: 11px;
    background: linear-gradient(var(--bg1) 70%, transparent);
  }
  .entry {
    content-visibility: auto;
    contain-intrinsic-block-size: auto 20px;
    display: grid;
    grid-template-columns: 62px 170px 116px minmax(0, 1fr);
    gap: 0 8px;
    padding: 2px 0;
  }
  .note {
    color: var(--accent);
  }
</style>

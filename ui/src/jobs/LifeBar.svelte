<!-- @component A job's life on one bar, and each piece of it in words. -->
<script lang="ts">
  import type { LifeSpan } from '../bindings/LifeSpan';
  import Sentence from '../components/Sentence.svelte';
  import { timeSince } from '../lib/clock.svelte';
  import { took, visible, visibleLines } from '../lib/format';
  import { plainText } from '../lib/textWidth';
  import { STATES } from '../lib/words';

  let { life }: { life: LifeSpan[] } = $props();

  const length = ({ from, to }: LifeSpan) => Math.max(0, to === null ? timeSince(from) - from : to - from);
  const color = ({ state }: LifeSpan) =>
    STATES[state].color === 'text2' ? 'var(--ctl)' : `var(--${STATES[state].color}-fill)`;
</script>

<div class="pieces" aria-hidden="true">
  {#each life as span, at (at)}<i
      style:flex-grow={length(span) + 1}
      style:background={color(span)}
      title={plainText(span.text)}
    ></i>{/each}
</div>
<ul>
  {#each life as span, at (at)}
    <li style:border-color={color(span)} data-testid="jobs.life" data-state={span.state}>
      <span>
        <Sentence text={span.text} />
        {#if span.worker}<span class="t2 worker">(worker <code>{visible(span.worker)}</code>)</span>{/if}
        {#if span.stack}<details>
            <summary class="sub">Stack trace</summary>
            <pre class="t2" data-testid="jobs.life.stack">{visibleLines(span.stack)}</pre>
          </details>{/if}
      </span>
      <span class="t2 num length">{took(length(span))}{span.to === null ? ' so far' : ''}</span>
    </li>
  {/each}
</ul>

<style>
  .pieces {
    display: flex;
    gap: 2px;
    height: 8px;
    margin-bottom: 6px;
  }
  i {
    flex-basis: 4px;
    border-radius: 2px;
  }
  li {
    display: flex;
    justify-content: space-between;
    gap: 8px;
    margin-top: 3px;
    padding-left: 6px;
    border-left: 3px solid;
    overflow-wrap: anywhere;
  }
  .worker {
    display: inline-block;
  }
  pre {
    white-space: pre-wrap;
  }
  .length {
    flex: none;
  }
</style>

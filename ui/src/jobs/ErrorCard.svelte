<!-- @component The error of one attempt, with its stack trace. -->
<script lang="ts">
  import type { JobError } from '../bindings/JobError';
  import CopyButton from '../components/CopyButton.svelte';
  import Moment from '../components/Moment.svelte';
  import { visibleLines } from '../lib/format';

  interface Props {
    error: JobError;
    attemptsMax?: number | null;
    /** Shows only the message. */
    isBrief?: boolean;
  }
  let { error, attemptsMax = null, isBrief = false }: Props = $props();

  /** Returns where the file name and line number start in a stack frame, or -1. A long frame is cut before them. */
  const locationIn = (frame: string) => frame.search(/[/\\][^/\\]+(:\d+\)?|, line \d+[^/\\]*)$/);
</script>

<div class={['card card-row', { brief: isBrief }]}>
  {#if !isBrief}<div class="hstack sub">
      <span class="grow num">
        {#if error.attempt === 0}Error before the first attempt{:else}
          Error on attempt {error.attempt}{attemptsMax !== null && error.attempt <= attemptsMax
            ? ` of ${attemptsMax}`
            : ''}
        {/if}
        {#if error.at !== null}· <Moment at={error.at} log />{/if}
      </span>
      <CopyButton text={error.stack ? `${error.message}\n${error.stack}` : error.message} what="the error" />
    </div>{/if}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
  <pre class="bad" tabindex="0" data-testid="jobs.failure">{visibleLines(error.message)}</pre>
  {#if error.stack && !isBrief}
    <details>
      <summary class="sub">Stack trace</summary>
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (as above) -->
      <pre
        class="t2"
        tabindex="0"
        data-testid="jobs.stack">{#each visibleLines(error.stack).split('\n') as line, i (i)}{const at = $derived(
            locationIn(line),
          )}{#if at > 0}<span class="frame" title={line}
              ><span class="cut">{line.slice(0, at).trimStart()}</span>{line.slice(at)}</span
            >{:else}{`${line}\n`}{/if}{/each}</pre>
    </details>
  {/if}
</div>

<style>
  .card {
    padding-top: var(--s1);
  }
  .brief {
    padding-block: 6px;
  }
  .brief pre {
    max-height: 57px;
  }
  .hstack {
    margin-right: -8px;
  }
  pre {
    max-height: 190px;
    overflow: auto;
    line-height: 19px;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    outline-offset: 2px;
  }

  .frame {
    display: flex;
    white-space: pre;
  }
  summary {
    padding: var(--s1) 0;
    cursor: pointer;
  }
</style>

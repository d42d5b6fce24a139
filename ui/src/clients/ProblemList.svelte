<!-- @component What clients sent that the broker could not read, newest first, with the raw bytes. Meant for authors of
  client libraries. -->
<script lang="ts">
  import type { ProtocolProblem } from '../bindings/ProtocolProblem';
  import CopyButton from '../components/CopyButton.svelte';
  import Icon from '../components/Icon.svelte';
  import Moment from '../components/Moment.svelte';
  import { hexLines } from '../lib/hex';
  import { isoLocal, plural, visible } from '../lib/format';

  let { problems }: { problems: ProtocolProblem[] } = $props();

  const SHORT = 3;
  let all = $state(false);
  const shown = $derived(all ? problems : problems.slice(0, SHORT));

  function report(problem: ProtocolProblem): string {
    const bytes = hexLines(problem.bytesHex, problem.bytesText).join('\n');
    return `${isoLocal(problem.at)} ${problem.client}\n${problem.label}: ${problem.text}\n${bytes}`;
  }
</script>

<section class="problems card tone-warn" aria-label="Protocol errors" data-testid="clients.problems">
  <h2><span class="warn"><Icon name="warn" /></span> {plural(problems.length, 'protocol error')}</h2>
  <ul>
    {#each shown as problem, i (`${problem.at} ${problem.client} ${i}`)}
      <li data-testid="clients.problem">
        <div class="line">
          <span class="t3"><Moment at={problem.at} log /></span> <b>{problem.label}</b>
          <span class="t2 cut">{visible(problem.client)}</span>
          <span class="end"><CopyButton text={report(problem)} what="the error and raw bytes" /></span>
        </div>
        <div class="t2">{visible(problem.text)}</div>
        {#if problem.bytesHex}
          <details>
            <summary>{plural(problem.bytesText.length, 'raw byte')}</summary>
            <pre class="mono" data-testid="clients.bytes">{hexLines(problem.bytesHex, problem.bytesText).join(
                '\n',
              )}</pre>
          </details>
        {/if}
      </li>
    {/each}
  </ul>
  {#if problems.length > SHORT}
    <button class="link more" type="button" data-testid="clients.problems.all" onclick={() => (all = !all)}>
      {all ? 'Show latest only' : `Show all ${problems.length}`}
    </button>
  {/if}
</section>

<style>
  .problems {
    flex: none;
    max-height: 45%;
    overflow: auto;
    margin: var(--s3) var(--s4) var(--s1);
    padding: 10px var(--s3);
    border-color: var(--edge);
  }
  h2 {
    font: 600 var(--t-md) var(--sans);
  }
  li {
    margin-top: 8px;
    overflow-wrap: anywhere;
  }
  .line {
    display: flex;
    align-items: center;
    gap: 8px;
    min-width: 0;
  }
  .end {
    margin-left: auto;
  }
  summary {
    min-height: 24px;
    padding: 3px 0;
    color: var(--accent);
    cursor: pointer;
  }
  pre {
    overflow-x: auto;
    padding: 6px 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg2);
  }
  .more {
    min-height: 24px;
    margin-top: 6px;
  }
</style>

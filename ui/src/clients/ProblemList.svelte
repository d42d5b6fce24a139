<!-- @component What clients sent that the broker could not read, newest first, with the raw bytes. Meant for authors of
  client libraries. -->
<script lang="ts">
  import type { ProtocolProblem } from '../bindings/ProtocolProblem';
  import CopyButton from '../components/CopyButton.svelte';
  import Moment from '../components/Moment.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import { hexLines } from '../lib/hex';
  import { capitalized, isoLocal, plural, visible } from '../lib/format';

  let { problems }: { problems: ProtocolProblem[] } = $props();

  function report(problem: ProtocolProblem): string {
    const bytes = hexLines(problem.bytesHex, problem.bytesText).join('\n');
    return `${isoLocal(problem.at)} ${problem.client}\n${problem.label}: ${problem.text}\n${bytes}`;
  }
</script>

{#if problems.length === 0}
  <EmptyState icon="check" title="No protocol errors">
    <p>Requests that the broker cannot parse appear here.</p>
  </EmptyState>
{:else}
  <ul aria-label="Protocol errors" data-testid="clients.problems">
    {#each problems as problem, i (`${problem.at} ${problem.client} ${i}`)}
      <li data-testid="clients.problem">
        <div class="line">
          <span class="t3"><Moment at={problem.at} log /></span>
          <b>{capitalized(problem.label)}</b>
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
{/if}

<style>
  ul {
    flex: 1;
    overflow: auto;
  }
  li {
    padding: var(--s2) var(--s4);
    border-bottom: 1px solid var(--line);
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
</style>

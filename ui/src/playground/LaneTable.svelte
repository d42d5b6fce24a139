<!-- @component The picture of a lane as two tables: its adds and its jobs. -->
<script lang="ts">
  import type { LaneView } from '../bindings/LaneView';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { visible } from '../lib/format';
  import { CHIPS } from '../lib/words';
  import { payloadLabel } from './labels';
  import { jobText, keyText, seconds } from './layout';

  let {
    lane,
    at,
    t,
    payloads,
    retained,
  }: { lane: LaneView; at: number; t: number; payloads: string[]; retained: boolean } = $props();
</script>

<div class="tables" data-testid="playground.table">
  <table>
    <caption class="sr">Adds in lane {at + 1}, {lane.title}</caption>
    <thead>
      <tr>
        <th scope="col">Time</th><th scope="col">Payload</th><th scope="col">Decision</th><th scope="col">Reason</th>
      </tr>
    </thead>
    <tbody>
      {#each lane.adds as add, i (i)}
        <tr>
          <td class="num">{seconds(add.t)}</td>
          <td>{visible(payloadLabel(payloads, add.v))}</td>
          <td><WordMark word={CHIPS[add.chip]} warn={add.warn} /></td>
          <td><Sentence text={add.reason} /></td>
        </tr>
      {:else}
        <tr><td colspan="4" class="t3">No adds yet.</td></tr>
      {/each}
    </tbody>
  </table>
  <ul aria-label="Jobs and keys in lane {at + 1}">
    {#each lane.jobs as job, i (i)}<li><Sentence text={jobText(job, t, payloads)} /></li>{/each}
    {#each lane.keys as key, i (i)}<li class="t2"><Sentence text={keyText(key, payloads, retained)} /></li>{/each}
  </ul>
</div>

<style>
  .tables {
    min-width: 0;
    overflow-x: auto;
  }
  table {
    width: 100%;
    border-collapse: collapse;
    font-size: 12px;
  }
  th {
    font-size: 11px;
    color: var(--text3);
    text-align: left;
  }
  th,
  td {
    padding: 2px 8px 2px 0;
    border-bottom: 1px solid var(--line);
    vertical-align: top;
  }
  /* Aligns the columns of all lanes. */
  th:not(:last-child) {
    width: 60px;
    min-width: 60px;
  }
  th:nth-child(3) {
    min-width: 132px;
  }
  td:nth-child(3) {
    white-space: nowrap;
  }
  ul {
    margin-top: 4px;
    font-size: 12px;
  }
</style>

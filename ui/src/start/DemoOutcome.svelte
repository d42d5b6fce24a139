<!-- @component The job and the key that the example created. -->
<script lang="ts">
  import type { LaneView } from '../bindings/LaneView';
  import { capitalized, plural, span } from '../lib/format';
  import { STATES } from '../lib/words';
  import { EXAMPLE_TTL_MS } from './demo';

  let { result }: { result: LaneView } = $props();

  const jobState = $derived(result.jobs[0]?.spans.at(-1)?.state);
</script>

<div class="card vstack" data-testid="start.outcome">
  <p class="text-xl">{plural(result.adds.length, 'add')}, {plural(result.jobs.length, 'job')}</p>
  <hr />
  <p class="hstack">
    <span class="t3 grow">Job</span>
    {#if jobState}<span class="badge tone-gray">{capitalized(STATES[jobState].text)}</span>{/if}
  </p>
  <p class="hstack"><span class="t3 grow">Key TTL</span>{span(EXAMPLE_TTL_MS)}</p>
</div>

<style>
  .card {
    padding: 9px var(--s3);
    box-shadow: var(--shadow1);
  }
  .hstack {
    white-space: nowrap;
  }
</style>

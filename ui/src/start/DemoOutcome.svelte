<!-- @component The job and the key that the demo created. On the broker, both are followed as they change. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { JobDetail } from '../bindings/JobDetail';
  import type { KeyDetail } from '../bindings/KeyDetail';
  import TimeLeft from '../components/TimeLeft.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { capitalized, plural, shortId, span } from '../lib/format';
  import { ask, followPulse } from '../lib/live.svelte';
  import { formatPlace } from '../lib/route.svelte';
  import { STATES } from '../lib/words';
  import { DEMO_QUEUE, DEMO_TTL_MS, type DemoResult } from './demo';

  let { result }: { result: DemoResult } = $props();

  const job = new Detail<JobDetail>();
  const key = new Detail<KeyDetail>();
  const created = $derived(result.adds.filter(({ chip }) => chip === 'created').length);
  const jobState = $derived(job.gone ? 'gone' : (job.value?.row.state ?? result.state));

  function refresh(): void {
    const { isSimulated, jobId } = result;
    if (isSimulated || jobId === null) return;
    void job.load(() => ask({ type: 'job', id: jobId }), false);
    void key.load(() => ask({ type: 'key', queue: DEMO_QUEUE, key: result.key }), false);
  }

  untrack(refresh);
  followPulse(1000, refresh);
</script>

<div class="card vstack" data-testid="start.outcome">
  <p class="text-xl">{plural(result.adds.length, 'add')}, {plural(created, 'job')}</p>
  {#if result.jobId !== null}
    <hr />
    <p class="hstack">
      <span class="t3 grow">Job</span>
      {#if result.isSimulated || job.gone}<code>{shortId(result.jobId)}</code>
      {:else}
        <a class="mono" href={formatPlace({ screen: 'jobs', params: { open: result.jobId } })}
          >{shortId(result.jobId)}</a
        >
      {/if}
      {#if jobState}<span class="badge tone-gray">{capitalized(STATES[jobState].text)}</span>{/if}
    </p>
    <p class="hstack">
      {#if result.isSimulated}<span class="t3 grow">Key TTL</span>{span(DEMO_TTL_MS)}
      {:else if key.gone}<span class="t3 grow">Key</span>No longer held
      {:else}
        <span class="t3 grow">Key expires in</span>
        {#if key.value}<TimeLeft expiresAt={key.value.row.expiresAt} ttlMs={key.value.row.ttlMs} />{/if}
      {/if}
    </p>
  {/if}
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

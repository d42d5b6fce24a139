<!-- @component The first of the jobs that a change will delete. -->
<script lang="ts">
  import type { FlowJob } from '../bindings/FlowJob';
  import { visible } from '../lib/format';
  import { CHIPS, STATES } from '../lib/words';
  import Ident from './Ident.svelte';
  import QueueName from './QueueName.svelte';
  import SampleList from './SampleList.svelte';
  import WordMark from './WordMark.svelte';

  let { jobs, total }: { jobs: Pick<FlowJob, 'id' | 'queue' | 'name' | 'state'>[]; total: number } = $props();
</script>

{#if jobs.length > 0}
  <SampleList rows={jobs} {total} rowKey={(job) => job.id} columns="100px 1fr 1fr 150px">
    {#snippet row(job)}
      <Ident text={job.id} id /> <span class="t2 cut"><QueueName id={job.queue} /></span>
      <span class="cut">{visible(job.name)}</span>
      <!-- The copy of a deferred add has the ID `deferred:KEY`, and no state. -->
      <WordMark word={job.state === 'gone' && job.id.includes('deferred:') ? CHIPS.held : STATES[job.state]} />
    {/snippet}
  </SampleList>
{/if}

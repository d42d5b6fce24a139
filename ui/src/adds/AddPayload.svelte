<!-- @component The payload of an add, or why it is not available. -->
<script lang="ts">
  import type { AddDetail } from '../bindings/AddDetail';
  import Payload from '../components/Payload.svelte';
  import { supports } from '../lib/capabilities';
  import { ask, live } from '../lib/live.svelte';

  let { add }: { add: AddDetail } = $props();

  const row = $derived(add.row);
  const hasLog = $derived(supports('addLog'));
  const loadFromJob = $derived.by(() => {
    const id = row.jobId;
    return id === null ? undefined : (plain: boolean) => ask({ type: 'jobData', id, part: 'data', plain });
  });
  const loadAll = $derived.by(() => {
    if (hasLog && add.can.some((can) => can.action === 'replay' && can.allowed))
      return (plain: boolean) => ask({ type: 'addData', seq: row.seq, plain });
    const isJobsOwn = row.decision === 'created' || row.decision === 'replaced';
    return !hasLog && isJobsOwn && !add.data?.complete ? loadFromJob : undefined;
  });
</script>

{#key row.seq}
  {#if add.data}
    <Payload text={add.data} what="the payload" testid="adds.data" file="add-{row.seq}.json" whole={loadAll} />
  {:else if !hasLog}
    <p class="t2">{live.overview?.place?.unknown ?? 'The payload was not stored.'}</p>
    {#if add.ownerData}
      <h3>Payload of the existing job</h3>
      <Payload
        text={add.ownerData}
        what="the payload"
        testid="adds.ownerData"
        whole={add.ownerData.complete ? undefined : loadFromJob}
      />
    {/if}
  {:else}
    <p class="t2">
      The add log did not store this payload. {row.dataPreview ? 'Preview:' : ''} <code>{row.dataPreview}</code>
    </p>
  {/if}
{/key}

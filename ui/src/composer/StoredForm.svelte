<!-- @component The payload of a replay whose name and options the server keeps. -->
<script lang="ts">
  import JsonEditor from '../components/JsonEditor.svelte';
  import { composer, type StoredReplay } from '../lib/composer.svelte';
  import { visible } from '../lib/format';
  import { queueLabel } from '../lib/queueId';
  import { plainId } from '../lib/route.svelte';
  import { payloadError } from './formatJson';

  let { stored }: { stored: StoredReplay } = $props();
  /** The job that supplies the name and options, if the server did not record the add's own. */
  const job = $derived(stored.preview.sample[0]);
  const key = $derived(job ? job.key?.key : stored.add?.idKind === 'key' && stored.add.idText);

  function edit(text: string): void {
    const error = text !== stored.text && payloadError(text);
    composer.draft.dataText = text;
    composer.problems = error ? { data: error } : {};
  }
</script>

<p class="t2">
  The add to <code>{visible(queueLabel(composer.draft.queue))}</code> uses {#if job}the name and options of job <code
      >{visible(plainId(job.id))}</code
    >{:else}its original name and options{/if}{#if key}, with key <code>{visible(key)}</code>{/if}.
</p>
<div style="display: flex; height: 240px">
  <JsonEditor bind:value={() => composer.draft.dataText ?? '', edit} label="Payload" testid="composer.data" fills />
</div>

<!-- @component What an add lost or risks, each stated once. A discarded payload is compared with the one that was kept. -->
<script lang="ts">
  import type { AddDetail } from '../bindings/AddDetail';
  import Diff from '../components/Diff.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { tryOnAdd } from '../composer/replay';
  import TryIt from '../composer/TryIt.svelte';
  import { supports } from '../lib/capabilities';
  import { capitalized } from '../lib/format';
  import { isBullMq } from '../lib/queueId';

  interface Props {
    add: AddDetail;
    /** Whether both payloads are available and differ. */
    isCompared: boolean;
  }
  let { add, isCompared }: Props = $props();

  const isOwnEngine = $derived(supports('addLog') && !isBullMq(add.row.queue));
  const warnings = $derived(add.row.facts.filter((fact) => fact.warn));
  /** The local broker does not warn if the payloads differ only in fields that a rule ignores. */
  const isLoss = $derived(!isOwnEngine || warnings.some((fact) => fact.kind === 'payloadDiscarded'));
</script>

{#snippet warning(label: string, text: string)}
  <div class="warning" data-testid="adds.fact">
    <h3 class="hstack warn"><Icon name="warn" size={16} />{capitalized(label)}</h3>
    {#if text}<p class="t2"><Sentence {text} /></p>{/if}
  </div>
{/snippet}

{#if isCompared && add.data && add.ownerData}
  {#if isLoss}{@render warning('Payload discarded', '')}
  {:else}<h3>Payload differences</h3>{/if}
  {#if isOwnEngine || (add.data.complete && add.ownerData.complete)}
    <Diff removed={add.data.text} added={add.ownerData.text} removedLabel="Discarded" addedLabel="Kept" addedFirst />
  {:else}
    <p class="t2" data-testid="adds.notCompared">The payloads are too large to compare.</p>
  {/if}
{/if}
{#each warnings.filter((fact) => !isCompared || fact.kind !== 'payloadDiscarded') as fact (fact.label)}
  {@render warning(fact.label, fact.text)}
{/each}
{#if add.advice}
  <h3>What you can do</h3>
  <p class="t2" data-testid="adds.advice"><Sentence text={add.advice} /></p>
  {#if add.trial && add.can.some(({ action, allowed }) => action === 'replay' && allowed)}
    <p class="gap"><TryIt testid="adds.tryIt" run={() => tryOnAdd(add.row, add.trial)} /></p>
  {/if}
{/if}

<style>
  .warning {
    margin-bottom: 10px;
    overflow-wrap: anywhere;
  }
  .warning h3.hstack {
    margin-bottom: 0;
  }
</style>

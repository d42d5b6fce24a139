<!-- @component What an add lost or risks, besides its payload. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import Sentence from '../components/Sentence.svelte';
  import { capitalized } from '../lib/format';

  let { row }: { row: AddRow } = $props();
</script>

{#each row.facts.filter((fact) => fact.warn && fact.kind !== 'payloadDiscarded') as fact (fact.label)}
  <p class="t2" data-testid="adds.fact"><b class="warn">{capitalized(fact.label)}.</b> <Sentence text={fact.text} /></p>
{/each}

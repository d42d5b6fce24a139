<!-- @component Shown in place of the rows while the filter is invalid, so that nothing can be selected. -->
<script lang="ts">
  import EmptyState from '../controls/EmptyState.svelte';
  import { quoted, setParams } from '../lib/route.svelte';
  import Sentence from './Sentence.svelte';

  let { testid, filter, error }: { testid: string; filter: string; error: string } = $props();
</script>

<EmptyState icon="warn" title="Invalid filter">
  <p role="alert" data-testid="{testid}.problem"><Sentence text={error} /></p>
  <div class="row-buttons">
    <button class="btn" type="button" data-testid="filter.asText" onclick={() => setParams({ q: quoted(filter) })}>
      Search as text
    </button>
    <button class="btn" type="button" data-testid="filter.clear" onclick={() => setParams({ q: '' })}>
      Clear filter
    </button>
  </div>
</EmptyState>

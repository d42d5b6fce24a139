<!-- @component Links to the newest saved copy with a missing job's ID. It can be the copy of an earlier job with that ID. -->
<script lang="ts">
  import Moment from '../components/Moment.svelte';
  import { hrefTo } from '../lib/links';
  import { ask } from '../lib/live.svelte';
  import { REMOVED } from './removed';

  let { id }: { id: string } = $props();

  const page = $derived(
    ask({
      type: 'jobs',
      queue: null,
      state: null,
      filter: '',
      exactly: { by: 'job', id },
      removed: 'only',
      after: null,
      limit: 1,
    }),
  );
</script>

{#await page then { rows }}
  {const removal = $derived(rows[0]?.removed)}
  {#if removal?.copy}
    <p>
      A job with this ID was removed <Moment at={removal.at} ago />. If the ID was reused, that can be an earlier job.
      <a class="link" data-testid="jobs.savedCopy" href={hrefTo('jobs', { state: REMOVED, open: removal.copy.id })}>
        Open the saved copy
      </a>
    </p>
  {/if}
{:catch}
  <p class="t2">Could not search the saved copies.</p>
{/await}

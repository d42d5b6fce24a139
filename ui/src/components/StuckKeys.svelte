<!-- @component Above the keys of a place elsewhere: the stuck ones and their release, and how far all keys have been looked at. -->
<script lang="ts">
  import { bulk } from '../keys/keyActions.svelte';
  import { count, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { incompleteNote } from '../lib/places.svelte';
  import { route, setParams } from '../lib/route.svelte';
  import Icon from './Icon.svelte';
  import Sentence from './Sentence.svelte';

  const place = $derived(live.overview?.place);
  const stuck = $derived(place?.stuck);
  const can = $derived(place?.can.find((one) => one.action === 'release'));
  const shown = $derived(['attention', 'stuck'].includes(route.place.params.chip ?? ''));
</script>

{#if place && stuck}
  <div class="callout tone-danger" role="status" data-testid="keys.stuck" data-keys={stuck.keys}>
    <Icon name="warn" size={16} />
    <div class="grow">
      <b>{stuck.title}</b>
      <div class="t2 detail">
        {stuck.text}
        {#each place.warnings as warning (warning)}<Sentence text={` ${warning}`} />{/each}
      </div>
    </div>
    {#if !shown && stuck.releasable === 0}
      <button class="btn" type="button" data-testid="keys.stuck.show" onclick={() => setParams({ chip: 'attention' })}>
        Show stuck
      </button>
    {/if}
    {#if stuck.releasable > 0 && !live.readOnly}<button
        class="btn danger"
        type="button"
        aria-disabled={!live.canAct || can?.allowed === false}
        title={can?.reason ?? undefined}
        data-testid="keys.stuck.release"
        onclick={() =>
          live.canAct && can?.allowed !== false && (bulk.keys = { by: 'matching', filter: '', chip: 'attention' })}
      >
        Release {plural(stuck.releasable, 'key')}…
      </button>{/if}
  </div>
{:else if place && place.warnings.length > 0}
  <div class="line">
    <span class="warn"><Icon name="warn" /></span>
    {#each place.warnings as warning (warning)}<Sentence text={warning} />{/each}
  </div>
{/if}
{#if place && !place.pass.done}
  <div class="line" data-testid="keys.pass">
    {#if place.pass.percent !== null}
      <span class="progress" role="progressbar" aria-label="Keys checked" aria-valuenow={place.pass.percent}>
        <i style:width="{place.pass.percent}%"></i>
      </span>
    {/if}
    <span class="cut num" title={place.pass.text}>{place.pass.text}</span>
  </div>
{:else if place?.pass.doubtful && !stuck}
  <div class="line" data-testid="keys.pass">
    <Icon name="warn" />
    <span class="num">Keys or job IDs that could not be judged: {count(place.pass.doubtful)}</span>
    <button class="link" type="button" onclick={() => setParams({ q: 'alert:may_be_stuck' })}>Show</button>
  </div>
{:else if place && !stuck && place.pass.done && !incompleteNote('keys') && live.overview && live.overview.counts.keys > 0}
  <div class="line" data-testid="keys.pass">
    <span class="good"><Icon name="check" /></span>
    <span class="num">No stuck keys ({count(live.overview.counts.keys)} checked)</span>
  </div>
{/if}

<style>
  .callout {
    align-items: center;
    margin: var(--s3) var(--s4) var(--s1);
  }
  .callout > :global(svg) {
    margin: 0;
  }
  .detail {
    font: var(--t-sm) var(--sans);
  }
  .line {
    display: flex;
    align-items: center;
    gap: 10px;
    min-height: 28px;
    padding: var(--s1) var(--s4);
    background: var(--bg2);
    border-bottom: 1px solid var(--line);
    color: var(--text2);
    font-size: 12px;
  }
  .progress {
    flex: none;
    width: 120px;
    height: 4px;
    overflow: hidden;
    border-radius: 2px;
    background: var(--line);
  }
  .progress i {
    display: block;
    height: 100%;
    background: var(--accent);
  }
</style>

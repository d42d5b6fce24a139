<!-- @component A warning about a key: what is wrong, since when, when it ends by itself, and what can be done. -->
<script lang="ts">
  import type { KeyAlert } from '../bindings/KeyAlert';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import type { KeyRow } from '../bindings/KeyRow';
  import ActionButtons from '../components/ActionButtons.svelte';
  import Icon from '../components/Icon.svelte';
  import Moment from '../components/Moment.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { second } from '../lib/clock.svelte';
  import { timeLeft } from '../lib/format';
  import { OFFERS } from './offers';

  interface Props {
    item: KeyAlert;
    row: KeyRow;
    can?: ActionStatus[];
    /** Test id of the screen it is on. */
    testid: string;
    /** Ids of actions to leave out, because they have buttons beside the card. */
    without?: string[];
  }
  let { item, row, can, testid, without = [] }: Props = $props();

  const TONES = { info: 'gray', warn: 'warn', error: 'danger' };
  const offers = $derived(OFFERS[item.code].filter((offer) => !without.includes(offer.id)));
  const left = $derived(item.healsAt === null ? null : item.healsAt - second());
</script>

<div class="callout gap tone-{TONES[item.severity]}" data-testid="{testid}.attention" data-code={item.code}>
  <Icon name={item.severity === 'info' ? 'info' : 'warn'} />
  <div class="grow">
    <div class="head">
      <b class="grow"><Sentence text={item.title} /></b>
      {#if item.since !== null}<span class="t2 since"><Moment at={item.since} ago /></span>{/if}
    </div>
    {#if left === null}
      <div class="t2"><Sentence text={item.text} /></div>
    {:else}
      <div class="t2 num" data-testid="{testid}.heals">
        The broker will requeue the job {left > 0 ? `in ${timeLeft(left)}` : 'shortly'}.
      </div>
    {/if}
    {#if offers.length > 0}
      <div class="row-buttons offers"><ActionButtons testid="attention" actions={offers} {row} {can} /></div>
    {/if}
  </div>
</div>

<style>
  .tone-gray {
    border-color: var(--line);
    background: var(--bg1);
  }
  .head {
    display: flex;
    gap: var(--s2);
    align-items: baseline;
  }
  /* As wide as the longest age under an hour. If the width followed the text, the title would rewrap and move the buttons. */
  .since {
    min-width: 8ch;
    font-size: 12px;
    text-align: right;
    white-space: nowrap;
  }
  .offers {
    margin-top: var(--s2);
  }
</style>

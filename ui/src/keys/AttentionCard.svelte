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
  import type { RowAction } from '../lib/rowActions.svelte';
  import { SEVERITY_COLOR } from '../lib/words';
  import { OFFERS, offersForMany } from './offers';

  interface Props {
    item: KeyAlert;
    row: KeyRow;
    can?: ActionStatus[];
    /** Test id of the screen it is on. */
    testid: string;
    /** Ids of actions to leave out, because they have buttons beside the card. */
    without?: string[];
    /** Whether the card stands for several keys, of which `row` is one. */
    many?: boolean;
    /** Runs before an action. */
    onrun?: () => void;
  }
  let { item, row, can, testid, without = [], many = false, onrun }: Props = $props();

  const offers = $derived(
    (many ? offersForMany(item.code) : OFFERS[item.code])
      .filter((offer) => !without.includes(offer.id))
      .map(
        (offer): RowAction<KeyRow> => ({
          ...offer,
          run: (row) => {
            onrun?.();
            offer.run?.(row);
          },
        }),
      ),
  );
  const left = $derived(item.healsAt === null ? null : item.healsAt - second());
</script>

<div
  class="card"
  style:--c="var(--{SEVERITY_COLOR[item.severity]})"
  data-testid="{testid}.attention"
  data-code={item.code}
>
  <div class="head">
    <b><Icon name={item.severity === 'info' ? 'info' : 'warn'} /> <Sentence text={item.title} /></b>
    {#if item.since !== null}<span class="t3 since"><Moment at={item.since} ago /></span>{/if}
  </div>
  <div class="t2"><Sentence text={item.text} /></div>
  {#if left !== null}
    <div class="t2 num" data-testid="{testid}.heals">
      {left > 0 ? `Resolves automatically in ${timeLeft(left)}.` : 'Resolves shortly.'}
    </div>
  {/if}
  {#if offers.length > 0}
    <div class="row-buttons offers"><ActionButtons testid="attention" actions={offers} {row} {can} /></div>
  {/if}
</div>

<style>
  .card {
    margin-top: 10px;
    padding: 8px 10px;
    border: 1px solid var(--c);
    border-radius: 8px;
    overflow-wrap: anywhere;
  }
  .head {
    display: flex;
    gap: 8px;
    align-items: baseline;
  }
  b {
    flex: 1;
    color: var(--c);
  }
  /* As wide as the longest age under an hour. If the width followed the text, the title would rewrap and move every button below. */
  .since {
    min-width: 8ch;
    text-align: right;
    white-space: nowrap;
  }
  .offers {
    margin-top: 7px;
  }
</style>

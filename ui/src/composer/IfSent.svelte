<!-- @component Expected result: what the broker would decide about the draft, asked anew when it changes and once a second, since
  windows end and owners move on. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { composer } from '../lib/composer.svelte';
  import { capitalized } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { CHIPS } from '../lib/words';

  /** Pause in typing after which it is asked, in ms. */
  const SETTLE_MS = 150;
  const EVERY_MS = 1000;
  /** A large payload is asked about more rarely: a question must not take more than a part of the time. */
  const REST = 10;

  let failed = $state('');
  let busy = false;
  let again = false;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function askIn(ms: number) {
    clearTimeout(timer);
    timer = setTimeout(() => void run(), ms);
  }

  async function run() {
    if (busy) {
      again = true;
      return;
    }
    busy = true;
    const began = performance.now();
    const edition = composer.edition;
    try {
      const dry = await ask({ type: 'dryRun', ...$state.snapshot(composer.draft) });
      if (edition === composer.edition) composer.dry = dry;
      failed = '';
    } catch (reason) {
      failed = reason instanceof Error ? reason.message : String(reason);
    }
    busy = false;
    const next = again ? SETTLE_MS : Math.max(EVERY_MS, (performance.now() - began) * REST);
    again = false;
    if (composer.open) askIn(next);
  }

  $effect(() => {
    // Every field of the draft is a reason to ask.
    void composer.edition;
    for (const value of Object.values(composer.draft)) void value;
    askIn(SETTLE_MS);
  });
  $effect(() => () => clearTimeout(timer));

  const problem = $derived(Object.values(composer.problems)[0]);
  const dry = $derived(composer.dry);
</script>

<div class="sent" data-testid="composer.ifSent" data-decision={problem ? undefined : dry?.decision}>
  {#if problem}
    <p class="bad" role="alert" data-testid="composer.problem"><Icon name="warn" /> {problem}</p>
  {:else if failed && live.connected}
    <p class="bad" role="alert">{failed}</p>
  {:else if dry}
    <p class:dim={!live.connected} data-testid="composer.why">
      <span class="t3">Expected result:</span>
      <WordMark word={CHIPS[dry.chip]} warn={dry.warn} />
      <br />
      <Sentence text={dry.why} />
    </p>
    {#each dry.facts as fact (fact.label)}
      <p class="more" class:warn={fact.warn}><b>{capitalized(fact.label)}.</b> <Sentence text={fact.text} /></p>
    {/each}
    {#each dry.notes as note (note)}<p class="more t2" data-testid="composer.note"><Sentence text={note} /></p>{/each}
  {:else}
    <p class="t3">Loading preview…</p>
  {/if}
  {#each composer.notes as note (note)}<p class="more t2"><Sentence text={note} /></p>{/each}
</div>

<style>
  .sent {
    min-height: 38px;
    max-height: 132px;
    overflow: auto;
    padding: 8px 16px;
    border-top: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  .more {
    margin-top: 3px;
    font-size: 12px;
  }
  .dim {
    opacity: 0.55;
  }
</style>

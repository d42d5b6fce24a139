<!-- @component Shows what the engine decides when the same job is added twice. Only a click sends the adds to the broker. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { capitalized, span, took } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import { CHIPS } from '../lib/words';
  import { DEMO_QUEUE, DEMO_TTL_MS, FIRST_KEY, sendDemo, simulateDemo, type DemoResult } from './demo';
  import DemoOutcome from './DemoOutcome.svelte';

  /** The paths from the first and the second add to the job. */
  const CONNECTORS = ['M0 30C30 30 26 64 56 64', 'M0 98C30 98 26 64 56 64'];

  let result = $state.raw<DemoResult | null>(null);
  let error = $state<string | null>(null);
  let busy = $state(false);
  const isSent = $derived(result?.isSimulated === false);

  async function run(demo: () => Promise<DemoResult>): Promise<void> {
    if (busy) return;
    busy = true;
    try {
      result = await demo();
      error = null;
    } catch (reason) {
      error = reason instanceof Error ? reason.message : String(reason);
    }
    busy = false;
  }

  void run(simulateDemo);
</script>

<section class="card" aria-labelledby="demo-title">
  <div class="hstack head">
    <div class="grow">
      <h2 id="demo-title">Send the same job twice</h2>
      <p class="t2">
        Both adds use the deduplication key <code>{result?.key ?? FIRST_KEY}</code> with a TTL of {span(DEMO_TTL_MS)}.
      </p>
    </div>
    {#if isSent}
      <button
        class="btn ghost"
        type="button"
        data-testid="start.adds"
        onclick={() => go('adds', { q: `queue:${DEMO_QUEUE}` })}>Open in Adds</button
      >
    {:else}
      <button class="btn ghost" type="button" onclick={() => go('playground')}>Open Playground</button>
    {/if}
    <button
      class="btn primary"
      type="button"
      aria-disabled={busy}
      data-testid="start.test"
      onclick={() => run(live.canAct ? sendDemo : simulateDemo)}
    >
      <Icon name="live" size={16} />{isSent || !live.canAct ? 'Run again' : 'Run demo'}
    </button>
  </div>
  {#if error}
    <p class="callout tone-danger" role="alert" data-testid="start.error">
      <Icon name="warn" /><span>Cannot run the demo. <Sentence text={error} /></span>
    </p>
  {/if}
  <div class="demo" aria-live="polite" data-testid="start.demo" data-simulated={result?.isSimulated}>
    {#if result}
      {#key result}
        {@const firstAt = result.adds[0]?.at ?? 0}
        <ol class="vstack">
          {#each result.adds as add, index (index)}
            {@const word = CHIPS[add.chip]}
            <li class="card hstack add tone-{word.color}" data-testid="start.add" data-chip={add.chip}>
              <span class="tile"><Icon name={word.icon} size={16} /></span>
              <div class="grow">
                <div class="hstack">
                  <b class="toned grow">{capitalized(word.text)}</b>
                  <span class="sub">{index === 0 ? 'First add' : `Second add, ${took(add.at - firstAt)} later`}</span>
                </div>
                <p class="t2"><Sentence text={add.reason} /></p>
              </div>
            </li>
          {/each}
        </ol>
        <svg viewBox="0 0 56 128" height="128" aria-hidden="true">
          {#each result.adds as add, index (index)}
            <path
              class="tone-{CHIPS[add.chip].color}"
              d={CONNECTORS[index]}
              stroke-dasharray={add.chip === 'created' ? undefined : '3 3'}
            />
          {/each}
        </svg>
        <DemoOutcome {result} />
      {/key}
    {/if}
  </div>
  <p class="sub note" data-testid="start.source">
    {#if isSent}
      Both adds were sent to the <code>{DEMO_QUEUE}</code> queue on the local broker.
    {:else if live.readOnly}
      This result is simulated because the broker is read-only.
    {:else}
      This result is simulated. Click <b>Run demo</b> to add the job to the
      <code>{DEMO_QUEUE}</code> queue.
    {/if}
  </p>
</section>

<style>
  section {
    background: var(--bg2);
  }
  .head {
    padding: var(--s4) var(--s4) var(--s3);
  }
  .callout {
    margin: 0 var(--s4) var(--s3);
  }
  .demo {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 56px 248px;
    align-items: center;
    min-height: 128px;
    padding: 0 var(--s4);
  }
  .add {
    gap: var(--s3);
    padding: 9px var(--s3);
    box-shadow: var(--shadow1);
    animation: appear 0.3s backwards;
  }
  .add + .add {
    animation-delay: 0.3s;
  }
  @keyframes appear {
    from {
      opacity: 0;
    }
  }
  path {
    fill: none;
    stroke: var(--f);
    stroke-width: 1.5;
  }
  .note {
    padding: 10px var(--s4) var(--s3);
  }
</style>

<!-- @component Shows what the engine decides when the same job is added twice. Its button starts the sample application. -->
<script lang="ts">
  import type { LaneView } from '../bindings/LaneView';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { perform } from '../lib/actions';
  import { capitalized, span, took } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import { CHIPS } from '../lib/words';
  import { EXAMPLE_KEY, EXAMPLE_TTL_MS, simulateExample } from './demo';
  import DemoOutcome from './DemoOutcome.svelte';

  /** The paths from the first and the second add to the job. */
  const CONNECTORS = ['M0 30C30 30 26 64 56 64', 'M0 98C30 98 26 64 56 64'];

  let result = $state.raw<LaneView>();
  let error = $state<string | null>(null);

  simulateExample().then(
    (lane) => (result = lane),
    (reason: Error) => (error = reason.message),
  );
</script>

<section class="card" aria-labelledby="demo-title">
  <div class="hstack head">
    <div class="grow">
      <h2 id="demo-title">Send the same job twice</h2>
      <p class="t2">
        Both adds use the deduplication key <code>{EXAMPLE_KEY}</code> with a TTL of {span(EXAMPLE_TTL_MS)}.
      </p>
    </div>
    <button class="btn ghost" type="button" onclick={() => go('playground')}>Open Playground</button>
    <button
      class="btn primary"
      type="button"
      disabled={!live.canAct}
      data-testid="start.test"
      onclick={() => perform({ type: 'startDemo' })}
    >
      <Icon name="live" size={16} />Run demo
    </button>
  </div>
  {#if error}
    <p class="callout tone-danger" role="alert" data-testid="start.error">
      <Icon name="warn" /><span>Cannot simulate the example. <Sentence text={error} /></span>
    </p>
  {/if}
  <div class="demo" aria-live="polite" data-testid="start.demo">
    {#if result}
      {const firstAt = $derived(result.adds[0]?.t ?? 0)}
      <ol class="vstack">
        {#each result.adds as add, index (index)}
          {const word = $derived(CHIPS[add.chip])}
          <li class="card hstack add tone-{word.color}" data-testid="start.add" data-chip={add.chip}>
            <span class="tile"><Icon name={word.icon} size={16} /></span>
            <div class="grow">
              <div class="hstack">
                <b class="toned grow">{capitalized(word.text)}</b>
                <span class="sub">{index === 0 ? 'First add' : `Second add, ${took(add.t - firstAt)} later`}</span>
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
    {/if}
  </div>
  <p class="sub note" data-testid="start.source">
    This result is simulated.
    {#if live.readOnly}
      The demo cannot run because the broker is read-only.
    {:else}
      <b>Run demo</b> starts a sample application on your broker. You can remove it with one click.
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

<!-- @component Predicts the decision for the draft. It is refreshed while the dialog is open, because keys expire. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { DryRun } from '../bindings/DryRun';
  import type { NewAdd } from '../bindings/NewAdd';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { composer } from '../lib/composer.svelte';
  import { capitalized } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { route } from '../lib/route.svelte';
  import { CHIPS } from '../lib/words';

  const DEBOUNCE_MS = 150;
  /** A remote prediction sends commands to the server, so it is refreshed less often. */
  const REFRESH_MS = route.place.at ? 5_000 : 1_000;
  /** A slow prediction, as for a large payload, is followed by a pause of this many times its duration. */
  const PAUSE_FACTOR = 10;

  let error = $state('');
  /** Whether the draft has changed since the displayed prediction was requested. */
  let isStale = $state(true);
  /** Whether the draft was not sent, because its prediction had changed. */
  let wasWithheld = $state(false);
  let changes = 0;
  let isBusy = false;
  let isMounted = true;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const problem = $derived(Object.values(composer.problems)[0]);
  const dry = $derived(composer.draft.queue === '' ? null : composer.dry);

  const isDuplicate = ({ chip }: DryRun) => chip === 'returned' || chip === 'extended';

  const isBlocked = (predicted: DryRun | null) => !!(predicted?.blockingKey || predicted?.blockingJob);

  function schedule(delayMs: number): void {
    clearTimeout(timer);
    if (isMounted) timer = setTimeout(() => void predict(), delayMs);
  }

  /** On a connection, a replay is predicted again only after an edit and before it is sent, because that searches the whole queue. */
  function scheduleNext(lastTookMs: number): void {
    if (isStale) schedule(DEBOUNCE_MS);
    else if (error || !composer.isReplay || !route.place.at) schedule(Math.max(REFRESH_MS, lastTookMs * PAUSE_FACTOR));
  }

  async function predict(): Promise<void> {
    if (isBusy) return;
    if (composer.draft.queue === '') {
      composer.dry = null;
      error = '';
      isStale = false;
      return;
    }
    isBusy = true;
    const changesBefore = changes;
    const startedAt = performance.now();
    try {
      await refresh(composer.request);
      error = '';
    } catch (reason) {
      error = reason instanceof Error ? reason.message : String(reason);
    }
    isBusy = false;
    isStale = changes !== changesBefore;
    scheduleNext(performance.now() - startedAt);
  }

  /** Predicts again now. */
  export async function refresh(add: NewAdd): Promise<DryRun | null> {
    const { edition } = composer;
    const found = await ask({ type: 'dryRun', ...add });
    if (!isMounted || edition !== composer.edition) return null;
    return (composer.dry = found);
  }

  /**
   * Returns whether `add`, a copy of the draft, may be sent. It may not if it is shown as a duplicate and is no longer one, if it
   * has a warning that has not been shown, or if it is a replay that has become blocked. `ready` can wait for the user, so the check follows it.
   */
  export async function confirm(add: NewAdd, ready?: () => Promise<boolean>): Promise<boolean> {
    wasWithheld = false;
    const shown = isStale || !isCertain ? null : dry;
    const wasDuplicate = shown && isDuplicate(shown);
    const before = dry;
    // The user has seen that there is no prediction.
    if (error && !isStale) return true;
    if (ready && !(await ready())) return false;
    const latest = await refresh(add);
    if (!latest) return false;
    wasWithheld = !!wasDuplicate && !isDuplicate(latest);
    wasWithheld ||= !!latest.warning && (latest.warning !== before?.warning || latest.plan !== before.plan);
    wasWithheld ||= composer.isReplay && !isBlocked(before) && isBlocked(latest);
    return !wasWithheld;
  }

  $effect(() => {
    void [composer.edition, ...Object.values(composer.draft)];
    changes += 1;
    wasWithheld = false;
    untrack(() => {
      // A replay opens with its prediction.
      isStale = changes > 1 || !composer.isReplay || !composer.dry;
      scheduleNext(0);
    });
  });
  $effect(() => () => {
    isMounted = false;
    clearTimeout(timer);
  });

  const isCertain = $derived(!problem && !error && dry !== null);
  const word = $derived(dry && isCertain ? CHIPS[dry.chip] : null);
  const tone = $derived(problem ? 'danger' : dry?.warn && word?.color === 'ok' ? 'warn' : (word?.color ?? 'gray'));
  const notes = $derived([...(problem || error ? [] : (dry?.notes ?? [])), ...(composer.original?.notes ?? [])]);
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (it can scroll, so the keyboard must reach it) -->
<div
  class="callout tone-{tone}"
  role="group"
  aria-label="Prediction"
  tabindex="0"
  data-testid="composer.ifSent"
  aria-busy={isStale}
  data-decision={isCertain && !isStale ? dry?.decision : undefined}
>
  <Icon name={problem ? 'warn' : (word?.icon ?? 'info')} size={16} />
  <div class="grow">
    {#if wasWithheld}<p class="warn" role="alert">Nothing was added, because the prediction has changed.</p>{/if}
    {#if problem}
      <p class="bad" role="alert" data-testid="composer.problem">{problem}</p>
    {:else if error}
      <p><b>Cannot predict the decision.</b></p>
      <p class="t2" role="alert"><Sentence text={live.connected ? error : 'The server is not connected.'} /></p>
    {:else if dry}
      <div data-testid="composer.why">
        <p><b><Sentence text={dry.headline ?? 'This add will be rejected.'} /></b></p>
        <p class="t2"><Sentence text={dry.reason} /></p>
      </div>
      {#if dry.warning}<p class="warn" data-testid="replay.warning"><Sentence text={dry.warning} /></p>{/if}
      {#each dry.facts as fact (fact.label)}
        <p class="detail {fact.warn ? 'warn' : 't2'}">
          <b>{capitalized(fact.label)}.</b>
          <Sentence text={fact.text} />
        </p>
      {/each}
    {:else}
      <p class="t2">{composer.draft.queue ? 'Checking…' : 'Enter a queue name to see what this add will do.'}</p>
    {/if}
    {#each notes as note, index (index)}<p class="detail t2" data-testid="composer.note">
        <Sentence text={note} />
      </p>{/each}
  </div>
</div>

<style>
  .callout {
    min-height: 62px;
    max-height: 20vh;
    overflow: auto;
  }
  /* The delay avoids flicker while the user types. */
  .callout[aria-busy='true'] {
    filter: grayscale(1);
    transition: filter 0s 500ms;
  }
  .detail {
    margin-top: 2px;
    font: var(--t-sm) var(--sans);
  }
</style>

<!-- @component The playground: a question, the same adds in up to three lanes, and the answer. Editing reveals the other controls. -->
<script lang="ts">
  import { onDestroy, untrack } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { composer } from '../lib/composer.svelte';
  import { live } from '../lib/live.svelte';
  import { readText } from '../lib/readText';
  import { currentTarget, route, setParams } from '../lib/route.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { inChord, isTyping, singleKey } from '../lib/shortcuts';
  import { connectedSystem } from '../lib/system';
  import { toasts } from '../lib/toasts.svelte';
  import Controls, { type NextAdd } from '../playground/Controls.svelte';
  import Lanes from '../playground/Lanes.svelte';
  import PlayBar from '../playground/PlayBar.svelte';
  import { COMPARED_ID, COMPARED_KEY, play, present, presentation, setPresenting } from '../playground/play.svelte';
  import PlayLog from '../playground/PlayLog.svelte';
  import ShareDialog, { type ShareTab } from '../playground/ShareDialog.svelte';
  import Story from '../playground/Story.svelte';

  /** The area that is scaled to the screen: the question, three lanes and the answer. */
  const SLIDE_WIDTH = 860;
  const SLIDE_HEIGHT = 500;
  const BAR_HEIGHT = 48;
  /** The largest scale outside full screen. */
  const ZOOM_MAX = 1.25;
  const MANUAL_HINT = 'Press Space to add a job. Every lane receives the same add, so you can compare the strategies.';
  /** A presenter's remote sends either pair of keys. */
  const CLICKER_KEYS: Record<string, 'step' | 'stepBack'> = {
    ArrowRight: 'step',
    PageDown: 'step',
    ArrowLeft: 'stepBack',
    PageUp: 'stepBack',
  };
  const OURS = /^[ rs0wcf123]$/;

  let share = $state(false);
  let shareTab = $state<ShareTab>('image');
  let codeLane = $state(0);
  let width = $state(0);
  let height = $state(0);
  let editing = $state(false);
  let dropping = $state(false);
  let next = $state<NextAdd>({ v: '', key: '', queue: '' });
  /** The scenario that the address named last. */
  let opened: string | null = null;
  /** The scenario that is loading. The bar already shows its title, so a click on Edit applies to it. */
  let loadingId: string | null = null;

  const run = $derived(play.run);
  const system = $derived(settings.lessonRules);
  const scenarioId = $derived(run?.scenario.id);
  const showsControls = $derived(editing && !presentation.on);
  /** A presenter expects Space to play. A scenario without a script has nothing to play. */
  const spaceRuns = $derived(presentation.on && run?.scenario.script.length !== 0);
  const fit = $derived(Math.min(width / SLIDE_WIDTH, (height - BAR_HEIGHT) / SLIDE_HEIGHT));
  const zoom = $derived(showsControls ? 1 : Math.max(1, Math.min(fit, presentation.on ? fit : ZOOM_MAX)));

  // A scenario opens as a lesson, unless it is played by hand.
  $effect(() => {
    if (!scenarioId) return;
    if (scenarioId !== loadingId) editing = false;
    loadingId = null;
    untrack(() => (editing ||= run?.scenario.script.length === 0 || run?.played.length !== 0));
  });

  // The first lesson uses the library of the user's queues, or BullMQ if there are none. After that, only the user changes it.
  $effect(() => {
    if (system !== null || !live.overview || !connectedSystem()) return;
    const isEmpty = !route.place.at && live.overview.counts.queues === 0;
    setSetting('lessonRules', isEmpty ? 'bullmq' : connectedSystem());
  });
  $effect(() => {
    const rules = system;
    if (rules) return untrack(() => play.start(rules));
  });
  onDestroy(() => present(false));

  // The URL names the scenario, so links and the Back button work. The ID of a file works only in this browser.
  $effect(() => {
    const wanted = route.place.params.s;
    if (!run || system === null || play.scenarios.length === 0 || wanted === opened) return;
    const isOtherServers = run.scenario.id === COMPARED_ID && sessionStorage.getItem(COMPARED_KEY) !== currentTarget();
    const scenario = play.latest(wanted) ?? (isOtherServers ? play.scenarios[0] : play.latest(run.scenario.id));
    const isStale = opened === null && play.needsReload(scenario);
    if (scenario && (isStale || scenario.id !== run.scenario.id || (opened !== null && scenario.id === wanted))) {
      next.v = '';
      if (scenario.id !== run.scenario.id) [editing, loadingId] = [false, scenario.id];
      void play.act({ do: untrack(() => presentation.on) ? 'load' : 'show', scenario });
    }
    tell(scenario?.id ?? run.scenario.id);
  });

  function showCode(lane: number) {
    codeLane = lane;
    shareTab = 'code';
    share = true;
  }

  function tell(id: string) {
    opened = id;
    setParams({ s: id });
  }

  function add() {
    const v = next.v.trim();
    if (v !== '' && !/^[1-9]\d{0,8}$/.test(v)) {
      toasts.error('The payload version must be a positive integer. Leave it empty to use the next version.');
      return;
    }
    void play.add(v === '' ? null : Number(v), next.key || null, next.queue || null);
  }

  function keydown(event: KeyboardEvent) {
    if (event.defaultPrevented || share || composer.open || !run) return;
    if (event.key === 'Escape' && presentation.on && !isTyping(event.target)) {
      present(false);
      event.preventDefault();
    }
    const step = CLICKER_KEYS[event.key];
    if (step && presentation.on && !event.altKey && !event.metaKey && !isTyping(event.target)) {
      if (!play.isBusy || !event.repeat) void play.act({ do: step });
      event.preventDefault();
    }
    // The key after G names a screen.
    if (inChord() || !singleKey(event)) return;
    const target = event.target instanceof Element ? event.target : null;
    if (target?.closest('[role="dialog"], [role="menu"]')) return;
    const key = event.key.toLowerCase();
    // The button that opened full screen still has the focus if it was pressed with the keyboard.
    const isOnExit = spaceRuns && target?.matches('[data-testid="playground.present"]');
    if (key === ' ' && !isOnExit && target?.closest('button, a, summary, input, [role="log"]')) return;
    // A key that is held down goes no faster than the answers come.
    if (OURS.test(key)) {
      if (!event.repeat || !play.isBusy) pressed(key === ' ' && spaceRuns ? 'r' : key);
      event.preventDefault();
    }
  }

  function pressed(key: string) {
    editing ||= !presentation.on && key !== 'r';
    if (key === ' ') add();
    else if (key === 'r') void play.toggle();
    else if (key === 's') void play.act({ do: 'step' });
    else if (key === '0') void play.act({ do: 'reset' });
    else if (key === 'w') void play.work('pickUp');
    else if (key === 'c') void play.work('complete');
    else if (key === 'f') void play.work('fail');
    else play.chooseLane(Number(key) - 1);
  }

  /** A button that was pressed with the mouse does not keep the focus: the next Space is an add. */
  function clicked(event: MouseEvent) {
    const focused = document.activeElement;
    if (event.detail > 0 && focused instanceof HTMLButtonElement && !focused.ariaHasPopup) focused.blur();
  }

  /** Takes the focus from a list after a choice with the mouse, so that Space does not reopen the list. */
  function released({ target }: PointerEvent) {
    const focused = document.activeElement;
    if (share || !(target instanceof Element) || !target.closest('[role="option"]')) return;
    if (focused instanceof HTMLButtonElement && focused.closest('.playground')) focused.blur();
  }

  async function dropped(event: DragEvent) {
    dropping = false;
    const file = event.dataTransfer?.files[0];
    if (!file) return;
    event.preventDefault();
    await openText(await readText(file));
  }

  async function openText(text: string, onError?: (text: string) => void) {
    const id = await play.openFile(text, onError);
    if (id === null) return;
    share = false;
    next.v = '';
    tell(id);
  }
</script>

<svelte:window onkeydown={keydown} onpointerup={released} />
<svelte:document
  onfullscreenchange={() => {
    // The browser's own ways out lead out of the presentation, too.
    if (!document.fullscreenElement) setPresenting(false);
  }}
/>

<!-- svelte-ignore a11y_no_static_element_interactions, a11y_click_events_have_key_events (what it listens to comes from the
  controls inside; dropping a file is also a button in Share) -->
<div
  class="playground"
  bind:offsetWidth={width}
  bind:offsetHeight={height}
  class:dropping
  data-testid="playground"
  onclick={clicked}
  ondragover={(event) => {
    event.preventDefault();
    dropping = true;
  }}
  ondragleave={() => (dropping = false)}
  ondrop={dropped}
>
  <PlayBar
    bind:editing
    onrules={(rules) => {
      opened = null;
      setSetting('lessonRules', rules);
    }}
    onscenario={(id) => setParams({ s: id }, true)}
    onshare={() => {
      shareTab = 'image';
      share = true;
    }}
  />
  {#if play.trouble}
    <p class="trouble" role="alert" data-testid="playground.trouble">
      <Icon name="warn" /> The playground is not responding. {play.trouble} Retrying every second.
    </p>
  {/if}
  {#if run}
    {@const { text, title, script } = run.scenario}
    <div class="lesson" style:zoom>
      <div class="hstack question">
        <div class="grow">
          {#each text.length > 0 ? text : [script.length > 0 ? title : MANUAL_HINT] as line, i (i)}
            <p data-testid="playground.text"><Sentence text={line} /></p>
          {/each}
        </div>
        <button
          class="btn primary run"
          type="button"
          title="Run or pause ({spaceRuns ? 'Space' : 'R'})"
          data-testid="playground.run"
          onclick={() => play.toggle()}
        >
          <Icon name={play.isRunning ? 'pause' : 'live'} />
          {play.isRunning ? 'Pause' : play.view?.clock === 'paused' ? 'Resume' : 'Run'}
        </button>
      </div>
      <Lanes {run} t={play.t} note={play.view?.note ?? null} editing={showsControls} oncode={showCode} />
      <!-- Text that appears above the buttons would move them away from the pointer. -->
      {#if showsControls}<Controls bind:next onadd={add} />{/if}
      <Story {run} />
    </div>
    {#if showsControls}<PlayLog {run} />{/if}
    <ShareDialog bind:open={share} bind:shows={shareTab} bind:lane={codeLane} {run} ontext={openText} />
  {/if}
</div>

<style>
  .playground {
    position: relative;
    flex: 1;
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
    overflow: auto;
  }
  .lesson {
    flex: none;
    /* WebKit does not zoom an inherited line height. */
    line-height: 18px;
  }
  .question {
    gap: var(--s4);
    padding: var(--s2) var(--s3) var(--s2) var(--s4);
    font-size: 14px;
    font-weight: 500;
    line-height: 20px;
    overflow-wrap: anywhere;
  }
  .run {
    flex: none;
    justify-content: center;
    width: 96px;
  }
  .dropping {
    outline: 2px dashed var(--accent);
    outline-offset: -4px;
  }
  .trouble {
    display: flex;
    align-items: center;
    gap: 6px;
    padding: 6px var(--s4);
    color: var(--warn);
  }
</style>

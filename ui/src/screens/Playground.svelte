<!-- @component The playground: a question, the same adds in up to three lanes, and the answer. Edit reveals the other controls. -->
<script lang="ts">
  import { onDestroy, untrack } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { composer } from '../lib/composer.svelte';
  import { ownQueueCount } from '../lib/libraries.svelte';
  import { live } from '../lib/live.svelte';
  import { readText } from '../lib/readText';
  import { currentTarget, route, setParams } from '../lib/route.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { inChord, isTyping, singleKey } from '../lib/shortcuts';
  import { connectedSystem } from '../lib/system';
  import { toasts } from '../lib/toasts.svelte';
  import { catalog, COMPARED_ID, COMPARED_KEY } from '../playground/catalog.svelte';
  import Controls, { type NextAdd } from '../playground/Controls.svelte';
  import EditBar from '../playground/EditBar.svelte';
  import { nextVersion } from '../playground/edits';
  import Lanes from '../playground/Lanes.svelte';
  import PlayBar from '../playground/PlayBar.svelte';
  import { END, play, START } from '../playground/play.svelte';
  import PlayLog from '../playground/PlayLog.svelte';
  import { present, presentation } from '../playground/presentation.svelte';
  import ShareDialog, { type ShareTab } from '../playground/ShareDialog.svelte';
  import Story from '../playground/Story.svelte';

  /** The area that is scaled to the screen: the question, three lanes and the answer. */
  const SLIDE_WIDTH = 900;
  const SLIDE_HEIGHT = 536;
  const BAR_HEIGHT = 48;
  /** The largest scale outside full screen. */
  const ZOOM_MAX = 1.25;
  const CUSTOM_HINT = 'Click the Adds row or press Space to add a job. Every lane receives the same adds.';
  /** A presenter's remote sends either the arrow keys or the page keys. */
  const POSITION_KEYS: Record<string, () => unknown> = {
    ArrowRight: () => play.step(1),
    PageDown: () => play.step(1),
    ArrowLeft: () => play.step(-1),
    PageUp: () => play.step(-1),
    Home: () => play.seek(START),
    End: () => play.seek(END),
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

  const run = $derived(play.run);
  const system = $derived(settings.lessonRules);
  const scenario = $derived(play.scenario);
  const scenarioId = $derived(scenario?.id);
  const showsControls = $derived(editing && !presentation.on);
  /** A presenter expects Space to play. A scenario without a script has nothing to play. */
  const spaceRuns = $derived(presentation.on && run?.scenario.script.length !== 0);
  const fit = $derived(Math.min(width / SLIDE_WIDTH, (height - BAR_HEIGHT) / SLIDE_HEIGHT));
  const zoom = $derived(showsControls ? 1 : Math.max(1, Math.min(fit, presentation.on ? fit : ZOOM_MAX)));

  // The first lesson uses the library of the user's queues, or BullMQ if there are none. After that, only the user changes it.
  $effect(() => {
    if (system !== null || !live.overview || !connectedSystem()) return;
    const isEmpty = !route.place.at && ownQueueCount() === 0;
    setSetting('lessonRules', isEmpty ? 'bullmq' : connectedSystem());
  });
  $effect(() => {
    const rules = system;
    if (rules) untrack(() => play.start(rules));
  });
  onDestroy(() => {
    play.stop();
    present(false);
  });

  // The URL names the scenario, so links and the Back button work. The ID of a file works only in this browser.
  $effect(() => {
    const wanted = route.place.params.s;
    if (catalog.lessons.length > 0) untrack(() => open(wanted));
  });
  $effect(() => {
    const id = scenarioId;
    if (!id) return;
    untrack(() => {
      editing = id === 'custom' || scenario?.script.length === 0;
      next.v = '';
      if (catalog.lessons.length > 0) setParams({ s: id });
    });
  });

  function open(id: string | undefined) {
    const isOtherServers = scenarioId === COMPARED_ID && sessionStorage.getItem(COMPARED_KEY) !== currentTarget();
    const wanted = catalog.original(id) ?? (scenario && !isOtherServers ? scenario : catalog.lessons[0]);
    if (!wanted) return;
    if (wanted.id !== scenarioId) play.open(wanted, presentation.on ? START : END);
    if (wanted.id !== id) setParams({ s: wanted.id });
  }

  function showCode(lane: number) {
    codeLane = lane;
    shareTab = 'code';
    share = true;
  }

  function add() {
    const v = next.v.trim();
    if (v !== '' && !/^[1-9]\d{0,8}$/.test(v)) {
      toasts.error('The payload version must be a positive integer. Leave it empty to use the next version.');
      return;
    }
    if (!scenario) return;
    play.perform({
      do: 'add',
      v: Number(v) || nextVersion(scenario),
      key: next.key || null,
      queue: next.queue || null,
    });
  }

  /** Returns what a key does to the position, the undo history or full screen. */
  function commandFor(event: KeyboardEvent, target: Element | null): (() => unknown) | undefined {
    const isSlider = !!target?.matches('[type="range"]');
    if (event.altKey || (isTyping(target) && !isSlider)) return undefined;
    const hasModifier = event.ctrlKey || event.metaKey;
    if (event.key.toLowerCase() === 'z' && (hasModifier || settings.singleKeys)) {
      return () => (event.shiftKey ? play.redo() : play.undo());
    }
    if (event.key === 'Escape' && presentation.on) return () => present(false);
    if (hasModifier || target?.closest('[role="log"]')) return undefined;
    const isAvailable = event.key.startsWith('Page') ? presentation.on : !isSlider;
    return isAvailable ? POSITION_KEYS[event.key] : undefined;
  }

  function keydown(event: KeyboardEvent) {
    if (event.defaultPrevented || share || composer.open || !run) return;
    const target = event.target instanceof Element ? event.target : null;
    if (target?.closest('[role="dialog"], [role="menu"]')) return;
    const command = commandFor(event, target);
    if (command) {
      command();
      event.preventDefault();
    }
    // The key after G names a screen.
    if (inChord() || !singleKey(event)) return;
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
    editing ||= !presentation.on && !'rs0'.includes(key);
    if (key === ' ') add();
    else if (key === 'r') play.toggle();
    else if (key === 's') void play.step(1);
    else if (key === '0') play.seek(START);
    else if (key === 'w') play.work('pickUp');
    else if (key === 'c') play.work('complete');
    else if (key === 'f') play.work('fail');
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
    if (!(await play.openFile(text, onError))) return;
    share = false;
  }
</script>

<svelte:window onkeydown={keydown} onpointerup={released} />
<svelte:document
  onfullscreenchange={() => {
    // The browser's own ways out lead out of the presentation, too.
    if (!document.fullscreenElement) presentation.on = false;
  }}
/>

<!-- svelte-ignore a11y_no_static_element_interactions, a11y_click_events_have_key_events (what it listens to comes from the
  controls inside; dropping a file is also a button in Share) -->
<div
  class={['playground', { dropping }]}
  bind:offsetWidth={width}
  bind:offsetHeight={height}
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
    onrules={(rules) => setSetting('lessonRules', rules)}
    onscenario={(id) => setParams({ s: id }, true)}
    onshare={() => {
      shareTab = 'image';
      share = true;
    }}
  />
  {#if play.error}
    <p class="trouble" role="alert" data-testid="playground.trouble">
      <Icon name="warn" /> The playground is not responding. {play.error} Retrying every second.
    </p>
  {/if}
  {#if run && scenario}
    {const { id, text, title } = $derived(run.scenario)}
    <div class="lesson" style:zoom data-zoomed>
      <div class="hstack question">
        <div class="grow">
          {#each text.length > 0 ? text : [id === 'custom' ? CUSTOM_HINT : title] as line, i (i)}
            <p data-testid="playground.text"><Sentence text={line} /></p>
          {/each}
        </div>
        <button
          class="btn icon back"
          type="button"
          aria-label="Previous step"
          title="Previous step (←)"
          data-testid="playground.stepBack"
          onclick={() => play.step(-1)}
        >
          <Icon name="right" />
        </button>
        <button
          class="btn icon"
          type="button"
          aria-label="Next step"
          title="Next step (→)"
          data-testid="playground.step"
          onclick={() => play.step(1)}
        >
          <Icon name="right" />
        </button>
        <button
          class="btn primary run"
          type="button"
          title="Run or pause ({spaceRuns ? 'Space' : 'R'})"
          data-testid="playground.run"
          onclick={() => play.toggle()}
        >
          <Icon name={play.isRunning ? 'pause' : 'live'} />
          {play.isRunning ? 'Pause' : play.position !== START && play.position !== END ? 'Resume' : 'Run'}
        </button>
      </div>
      <EditBar {scenario} />
      <Lanes {run} {scenario} t={play.t} editing={showsControls} oncode={showCode}>
        {#if showsControls}<Controls bind:next onadd={add} />{/if}
      </Lanes>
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
    gap: 6px;
    padding: 6px var(--s3) var(--s1) var(--s4);
    font-size: 14px;
    font-weight: 500;
    line-height: 20px;
    overflow-wrap: anywhere;
  }
  .back {
    margin-left: var(--s2);
    transform: scaleX(-1);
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

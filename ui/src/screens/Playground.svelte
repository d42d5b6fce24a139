<!-- @component The playground: the same adds into two or three strategies at once, each in a real engine with nothing of the
  user's in it, so that the difference is seen and not read. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { composer } from '../lib/composer.svelte';
  import { readText } from '../lib/readText';
  import { route, setParams } from '../lib/route.svelte';
  import { inChord, isTyping, singleKey } from '../lib/shortcuts';
  import { toasts } from '../lib/toasts.svelte';
  import Controls, { type NextAdd } from '../playground/Controls.svelte';
  import Lanes from '../playground/Lanes.svelte';
  import PlayBar from '../playground/PlayBar.svelte';
  import { play, present, presentation } from '../playground/play.svelte';
  import PlayLog from '../playground/PlayLog.svelte';
  import ShareDialog from '../playground/ShareDialog.svelte';

  const WORDS = ['Situation', 'What happens', 'Recommendation'];

  /** A low window has room for the lanes or for the text, so the text starts closed there. */
  const tall = innerHeight >= 700;
  const OURS = /^[ s0wcf123]$/;

  let table = $state(false);
  let share = $state(false);
  let dropping = $state(false);
  let next = $state<NextAdd>({ v: '', key: '', queue: '' });
  /** The scenario that the address named last. */
  let opened: string | null = null;

  const run = $derived(play.run);

  onMount(() => {
    const stop = play.start();
    return () => {
      stop();
      present(false);
    };
  });

  // The address names the scenario, so a link opens it, and Back the one before. A run out of a file has a name that no link
  // can open; then the address only tells it.
  $effect(() => {
    const wanted = route.place.params.s;
    if (!run || play.scenarios.length === 0 || wanted === opened) return;
    const scenario = play.scenarios.find((one) => one.id === wanted);
    if (!scenario || (opened === null && wanted === run.scenario.id)) tell(run.scenario.id);
    else {
      opened = scenario.id;
      void play.act({ do: 'load', scenario });
    }
  });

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
    // The key after G names a screen.
    if (inChord() || !singleKey(event)) return;
    const target = event.target instanceof Element ? event.target : null;
    if (target?.closest('[role="dialog"]')) return;
    const key = event.key.toLowerCase();
    if (key === ' ' && target?.closest('button, a, summary, input, [role="log"]')) return;
    // A key that is held down goes no faster than the answers come.
    if (OURS.test(key)) {
      if (!event.repeat || !play.isBusy) pressed(key);
      event.preventDefault();
    }
  }

  function pressed(key: string) {
    if (key === ' ') add();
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
    if (event.detail > 0 && focused instanceof HTMLButtonElement) focused.blur();
  }

  async function dropped(event: DragEvent) {
    dropping = false;
    const file = event.dataTransfer?.files[0];
    if (!file) return;
    event.preventDefault();
    await openText(await readText(file));
  }

  async function openText(text: string) {
    if (!(await play.act({ do: 'open', text }))) return;
    share = false;
    if (play.run) tell(play.run.scenario.id);
  }
</script>

<svelte:window onkeydown={keydown} />
<svelte:document
  onfullscreenchange={() => {
    // The browser's own ways out lead out of the presentation, too.
    if (!document.fullscreenElement) presentation.on = false;
  }}
/>

<!-- svelte-ignore a11y_no_static_element_interactions, a11y_click_events_have_key_events (what it listens to comes from the
  controls inside; dropping a file is also a button in Share) -->
<div
  class="playground"
  class:presenting={presentation.on}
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
  <h1 class="sr">Playground</h1>
  <PlayBar
    {table}
    onscenario={(id) => setParams({ s: id }, true)}
    onshare={() => (share = true)}
    ontable={() => (table = !table)}
  />
  {#if play.trouble}
    <p class="trouble" role="alert" data-testid="playground.trouble">
      <Icon name="warn" /> The playground is not responding. {play.trouble} Retrying every second.
    </p>
  {/if}
  {#if run}
    {#if run.scenario.text.length > 0}
      <details class="text" open={tall} data-testid="playground.text">
        <summary
          ><span class="sr">About this scenario</span><span class="cut" aria-hidden="true">{run.scenario.text[0]}</span
          ></summary
        >
        <dl>
          {#each run.scenario.text as line, i (i)}
            <dt>{WORDS[i] ?? ''}</dt>
            <dd><Sentence text={line} /></dd>
          {/each}
        </dl>
      </details>
    {/if}
    <Lanes {run} t={play.t} note={play.view?.note ?? null} {table} />
    <Controls bind:next onadd={add} />
    <PlayLog {run} />
    <ShareDialog bind:open={share} {run} ontext={openText} />
  {/if}
</div>

<style>
  .playground {
    flex: 1;
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
    overflow: auto;
  }
  .presenting {
    zoom: 1.5;
  }
  .dropping {
    outline: 2px dashed var(--accent);
    outline-offset: -4px;
  }
  .text {
    flex: none;
    padding: 4px 12px;
  }
  summary {
    cursor: pointer;
    min-height: 24px;
    line-height: 24px;
    color: var(--text2);
  }
  summary .cut {
    display: inline-block;
    width: calc(100% - 24px);
    vertical-align: top;
  }
  .text[open] summary {
    float: right;
    width: 20px;
  }
  .text[open] summary .cut {
    display: none;
  }
  dl {
    display: grid;
    grid-template-columns: 140px minmax(0, 1fr);
    gap: 1px 12px;
    padding: 2px 0;
  }
  dt {
    color: var(--text3);
  }
  .trouble {
    display: flex;
    align-items: center;
    gap: 6px;
    padding: 6px 12px;
    color: var(--warn);
  }
</style>

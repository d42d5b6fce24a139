<!-- @component Sharing: the scenario as a file, opening one, the run as an image, and a lane's add as a program. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import JsonEditor from '../components/JsonEditor.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { Choice } from '../controls/choice';
  import Modal from '../controls/Modal.svelte';
  import { copyText } from '../lib/actions';
  import { saveFile } from '../lib/export';
  import { readText } from '../lib/readText';
  import LaneCode from './LaneCode.svelte';
  import { catalog, FILES_MAX } from './catalog.svelte';
  import { play } from './play.svelte';
  import { saveSlide, scenarioFileName, scenarioText } from './share';
  import { slideOf } from './slide';

  export type ShareTab = 'file' | 'image' | 'code';

  let {
    open = $bindable(false),
    shows = $bindable(),
    lane = $bindable(),
    run,
    ontext,
  }: {
    open?: boolean;
    shows: ShareTab;
    lane: number;
    run: PlayRun;
    ontext: (text: string, onError: (text: string) => void) => void;
  } = $props();

  const TABS: Choice<ShareTab>[] = [
    { value: 'image', label: 'Image' },
    { value: 'file', label: 'Scenario' },
    { value: 'code', label: 'Client code' },
  ];

  let input = $state<HTMLInputElement>();
  const text = $derived(open ? scenarioText(run) : '');
  /** What stands in the box: the scenario, until another one is pasted over it. */
  let written = $derived(text);

  /** Why a scenario could not be opened, and what the editor held then. An edit hides the error. */
  let failure = $state.raw<{ message: string; written: string } | null>(null);
  $effect(() => {
    if (!open) failure = null;
  });

  function load(json: string, source = '') {
    ontext(json, (message) => (failure = { message: source + message, written }));
  }

  function save() {
    void saveFile(scenarioFileName(run), [written], 'application/json');
  }

  function chosen(event: { currentTarget: HTMLInputElement }) {
    const file = event.currentTarget.files?.[0];
    event.currentTarget.value = '';
    if (file) void readText(file).then((json) => load(json, `Cannot open ${file.name}. `));
  }
</script>

<Modal
  bind:open
  title="Share this scenario"
  testid="playground.share.dialog"
  width={720}
  height={568}
  hasEdits={written !== text}
>
  <div class="vstack parts">
    <div class="tabs plain" role="group" aria-label="Share format">
      {#each TABS as { value, label } (value)}
        <button
          class="tab"
          type="button"
          aria-pressed={shows === value}
          data-testid="playground.share.{value}.tab"
          onclick={() => (shows = value)}
        >
          {label}
        </button>
      {/each}
    </div>
    {#if shows !== 'code' && run.explanation.length > 0 && play.isChanged}
      <p class="warn" data-testid="playground.share.outdated">
        The explanation was written before your changes. Check it in the scenario's JSON before you share it.
      </p>
    {/if}
    {#if shows === 'code'}
      <p class="t2">This program adds a sample job to a demo queue. Copy its options into your own code.</p>
      <LaneCode {run} bind:at={lane} />
    {:else if shows === 'image'}
      {#if play.hasResult}
        <img
          class="card"
          alt="The lanes and their results"
          data-testid="playground.share.image"
          src="data:image/svg+xml;charset=utf-8,{encodeURIComponent(slideOf(run, play.t))}"
        />
      {:else}
        <p class="t2">The image is available when a run has finished or is paused.</p>
      {/if}
    {:else}
      <p class="t2">
        Anyone who opens this file sees the same run. To open a shared scenario, paste it over the JSON below or drop
        its file on the playground. The scenario menu keeps the last {FILES_MAX} that you opened.
      </p>
      <JsonEditor bind:value={written} label="Scenario JSON" testid="playground.share.text" />
      {#if failure?.written === written}
        <p class="bad" role="alert" data-testid="playground.share.error"><Sentence text={failure.message} /></p>
      {:else if written !== text}
        <p class="sub">To keep these changes in the playground, click Load JSON.</p>
      {/if}
    {/if}
    <input
      hidden
      type="file"
      accept=".json,application/json"
      data-testid="playground.share.file"
      bind:this={input}
      onchange={chosen}
    />
  </div>
  {#snippet footer()}
    {#if shows === 'file'}
      <button class="btn" type="button" data-testid="playground.share.open" onclick={() => input?.click()}>
        Open file…
      </button>
      {#if catalog.files.get(run.scenario.id)}
        <button
          class="btn"
          type="button"
          data-testid="playground.share.remove"
          onclick={() => catalog.removeFile(run.scenario.id)}
        >
          Remove from menu
        </button>
      {/if}
      <button
        class="btn push"
        type="button"
        data-testid="playground.share.copy"
        onclick={() => copyText(written, 'the scenario')}
      >
        Copy
      </button>
      <button
        class={['btn', { primary: written === text }]}
        type="button"
        data-testid="playground.share.save"
        onclick={save}
      >
        Save as file
      </button>
      {#if written !== text}
        <button class="btn primary" type="button" data-testid="playground.share.take" onclick={() => load(written)}>
          Load JSON
        </button>
      {/if}
    {:else if shows === 'image' && play.hasResult}
      <button
        class="btn primary"
        type="button"
        data-testid="playground.share.svg"
        onclick={() => saveSlide(run, play.t)}
      >
        Save as SVG
      </button>
    {:else}
      <button class="btn" type="button" onclick={() => (open = false)}>Done</button>
    {/if}
  {/snippet}
</Modal>

<style>
  .parts {
    gap: var(--s3);
  }
  img {
    width: 100%;
    aspect-ratio: 16 / 9;
    object-fit: contain;
  }
</style>

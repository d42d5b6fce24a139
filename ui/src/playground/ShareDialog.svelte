<!-- @component Sharing: the scenario as a file, opening one, the run as an image, and a lane's add as a program. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import type { PlayRun } from '../bindings/PlayRun';
  import { copyText } from '../lib/actions';
  import { saveFile } from '../lib/export';
  import { readText } from '../lib/readText';
  import LaneCode from './LaneCode.svelte';
  import { play } from './play.svelte';
  import { saveSlide, scenarioFileName, scenarioText } from './share';
  import SlidePreview from './SlidePreview.svelte';

  export type ShareTab = 'file' | 'image' | 'code';

  let {
    open = $bindable(false),
    shows = $bindable(),
    lane = $bindable(),
    run,
    ontext,
  }: { open?: boolean; shows: ShareTab; lane: number; run: PlayRun; ontext: (text: string) => void } = $props();

  const TABS = { file: 'Scenario', image: 'Image', code: 'Client code' };

  let input = $state<HTMLInputElement>();
  const text = $derived(open ? scenarioText(run) : '');
  /** What stands in the box: the scenario, until another one is pasted over it. */
  let written = $derived(text);

  function save() {
    void saveFile(scenarioFileName(run), [text], 'application/json');
  }

  function chosen(event: { currentTarget: HTMLInputElement }) {
    const file = event.currentTarget.files?.[0];
    event.currentTarget.value = '';
    if (file) void readText(file).then(ontext);
  }
</script>

<Dialog.Root bind:open>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup dialog" data-testid="playground.share.dialog">
      <Dialog.Title level={2} class="dialog-title">Share this scenario</Dialog.Title>
      <Dialog.Description class="t2">
        {#if shows === 'image'}A self-contained SVG image of the run, for slides and documents.
        {:else if shows === 'code'}A program that sends a lane's add to that lane's system.
        {:else}
          {#if run.played.length > 0}Anyone who opens this file sees the same run, including your manual actions.
          {:else}Anyone who opens this file sees the same run.{/if} To open a shared scenario, paste it over the JSON below
          or drop its file on the playground.
        {/if}
      </Dialog.Description>
      <div class="row-buttons" role="group" aria-label="Share format">
        {#each ['file', 'image', 'code'] as const as one (one)}
          <button
            class="btn"
            type="button"
            aria-pressed={shows === one}
            data-testid="playground.share.{one}.tab"
            onclick={() => (shows = one)}>{TABS[one]}</button
          >
        {/each}
      </div>
      {#if shows === 'code'}<LaneCode {run} bind:at={lane} />
      {:else if shows === 'image'}<SlidePreview {run} />
      {:else}
        <textarea aria-label="Scenario JSON" spellcheck="false" data-testid="playground.share.text" bind:value={written}
        ></textarea>
      {/if}
      <input
        class="sr"
        type="file"
        accept=".json,application/json"
        tabindex="-1"
        aria-hidden="true"
        data-testid="playground.share.file"
        bind:this={input}
        onchange={chosen}
      />
      <div class="row-buttons end">
        {#if shows === 'file'}
          {#if written !== text}
            <button
              class="btn primary"
              type="button"
              data-testid="playground.share.take"
              onclick={() => ontext(written)}>Load JSON</button
            >
          {/if}
          <button class="btn" type="button" data-testid="playground.share.open" onclick={() => input?.click()}>
            Open file…
          </button>
          <button
            class="btn"
            type="button"
            data-testid="playground.share.copy"
            onclick={() => copyText(text, 'the scenario')}
          >
            Copy
          </button>
          <button class="btn primary" type="button" data-testid="playground.share.save" onclick={save}
            >Save as file</button
          >
        {:else if shows === 'image' && play.hasResult}
          <button
            class="btn primary"
            type="button"
            data-testid="playground.share.svg"
            onclick={() => saveSlide(run, play.t)}>Save as SVG</button
          >
        {/if}
        <Dialog.Close class="btn">Close</Dialog.Close>
      </div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  textarea {
    height: 320px;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text);
    font-family: var(--mono);
    font-size: 12px;
    resize: vertical;
  }
</style>

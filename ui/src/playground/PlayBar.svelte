<!-- @component The playground's title bar: the scenario, and ways to edit it and show it to others. -->
<script lang="ts">
  import type { RuleSet } from '../bindings/RuleSet';
  import Select from '../controls/Select.svelte';
  import { visible } from '../lib/format';
  import { route } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { catalog } from './catalog.svelte';
  import { END, play, START } from './play.svelte';
  import { present, presentation } from './presentation.svelte';

  interface Props {
    editing: boolean;
    onscenario: (id: string) => void;
    onshare: () => void;
    onrules: (rules: RuleSet) => void;
  }
  let { editing = $bindable(), onscenario, onshare, onrules }: Props = $props();

  const scenarios = $derived.by(() => {
    const current = play.scenario;
    const unlisted = current && !catalog.original(current.id) ? [current] : [];
    const all = [...unlisted, ...catalog.files.list, ...catalog.lessons];
    return all.map(({ id, title }) => ({ value: id, label: visible(id === current?.id ? current.title : title) }));
  });
  const chosen = $derived(route.place.params.s ?? play.scenario?.id ?? '');

  /** Starts a finished lesson over, so that the class sees its question first. */
  function togglePresentation() {
    if (!presentation.on && play.position === END) play.seek(START);
    present(!presentation.on);
  }
</script>

<div class="bar ruled">
  <h1 class={{ sr: presentation.on }}>Playground</h1>
  <div class="scenario" data-testid="playground.title">
    <Select
      label="Scenario"
      testid="playground.scenario"
      placeholder="Scenario"
      options={scenarios}
      bind:value={() => chosen, onscenario}
    />
  </div>
  {#if play.isChanged}<span class="badge tone-gray">Edited</span>{/if}
  {#if catalog.lesson(chosen)}
    <Select
      label="Library"
      testid="playground.library"
      options={catalog.ruleSets.map(({ id, label }) => ({ value: id, label }))}
      bind:value={() => settings.lessonRules ?? 'bullmq', onrules}
    />
  {/if}
  {#if !presentation.on}
    <button
      class={['btn', { ghost: !editing }]}
      type="button"
      aria-pressed={editing}
      disabled={!play.run}
      title="Change the lanes and the worker"
      data-testid="playground.edit"
      onclick={() => (editing = !editing)}
    >
      Edit
    </button>
    <button class="btn ghost" type="button" data-testid="playground.share" onclick={onshare}>Share…</button>
  {/if}
  <button class="btn ghost" type="button" data-testid="playground.present" onclick={togglePresentation}>
    {presentation.on ? 'Exit' : 'Full screen'}
  </button>
</div>

<style>
  .bar {
    height: auto;
    min-height: 48px;
    padding-block: 3px;
  }
  .bar > :not(.scenario) {
    flex: none;
  }
  .scenario {
    min-width: 0;
    margin-right: auto;
  }
  /* A long title wraps instead of being cut. */
  .scenario :global(.btn) {
    height: auto;
    min-height: 28px;
    padding-block: 3px;
  }
  .scenario :global(.cut) {
    line-height: 16px;
    text-align: left;
    white-space: normal;
    overflow-wrap: anywhere;
  }
</style>

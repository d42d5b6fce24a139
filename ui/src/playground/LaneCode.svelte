<!-- @component A lane's add as a program for that lane's system. The last language is remembered, as in the composer. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import { languagesOf, programFor } from '../code/program';
  import CopyButton from '../components/CopyButton.svelte';
  import { blankAdd } from '../lib/composer.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { codeTarget } from '../lib/system';
  import { draftOf } from './strategies';

  let { run, at = $bindable() }: { run: PlayRun; at: number } = $props();

  const lane = $derived(run.lanes[at] ?? run.lanes[0]);
  const system = $derived(lane?.spec.rules ?? 'onceover');
  const languages = $derived(languagesOf(system));
  const language = $derived(languages.find((one) => one.id === settings.language)?.id ?? 'typescript');
  const code = $derived(
    lane ? programFor(codeTarget(system), language, { ...blankAdd(), ...draftOf(lane.spec, run.scenario) }) : '',
  );
</script>

<div class="choices">
  <label>
    lane
    <select
      data-testid="playground.code.lane"
      value={String(at < run.lanes.length ? at : 0)}
      onchange={(event) => (at = Number(event.currentTarget.value))}
    >
      {#each run.lanes as one, i (i)}<option value={String(i)}>{i + 1}. {one.system}, {one.title}</option>{/each}
    </select>
  </label>
  <label>
    client
    <select
      data-testid="playground.code.language"
      value={language}
      onchange={(event) => setSetting('language', event.currentTarget.value)}
    >
      {#each languages as one (one.id)}<option value={one.id}>{one.label}</option>{/each}
    </select>
  </label>
  <CopyButton text={code} what="the code" testid="playground.code.copy" />
</div>
<!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
<pre tabindex="0" data-testid="playground.code">{code}</pre>

<style>
  .choices {
    display: flex;
    align-items: center;
    gap: 12px;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 5px;
    color: var(--text2);
  }
  select {
    height: 26px;
    max-width: 380px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text);
  }
  pre {
    height: 320px;
    overflow: auto;
    padding: 8px 10px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
    tab-size: 4;
  }
</style>

<!-- @component A lane's add as a program of each client. The last language is remembered, as in the composer. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import { codeFor, LANGUAGES, type Language } from '../code/code';
  import CopyButton from '../components/CopyButton.svelte';
  import { blankAdd } from '../lib/composer.svelte';
  import { live } from '../lib/live.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { draftOf } from './strategies';

  let { run }: { run: PlayRun } = $props();

  let at = $state(0);
  let language = $state<Language>(LANGUAGES.find((one) => one.id === settings.language)?.id ?? 'typescript');
  const lane = $derived(run.lanes[at] ?? run.lanes[0]);
  const code = $derived(
    lane ? codeFor(language, { ...blankAdd(), ...draftOf(lane.spec, run.scenario) }, live.address) : '',
  );
</script>

<div class="choices">
  <label>
    lane
    <select
      data-testid="playground.code.lane"
      value={String(at)}
      onchange={(event) => (at = Number(event.currentTarget.value))}
    >
      {#each run.lanes as one, i (i)}<option value={String(i)}>{i + 1} {one.title}</option>{/each}
    </select>
  </label>
  <label>
    client
    <select
      data-testid="playground.code.language"
      value={language}
      onchange={(event) => {
        language = event.currentTarget.value as Language;
        setSetting('language', language);
      }}
    >
      {#each LANGUAGES as one (one.id)}<option value={one.id}>{one.label}</option>{/each}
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
    max-width: 220px;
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

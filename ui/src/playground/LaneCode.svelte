<!-- @component A lane's add as a program for that lane's system. The last language is remembered, as in the composer. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import CodeBlock from '../code/CodeBlock.svelte';
  import { languagesOf, programFor } from '../code/program';
  import Select from '../controls/Select.svelte';
  import { blankAdd } from '../lib/composer.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { codeTarget } from '../lib/system';
  import { draftOf } from './strategies';

  let { run, at = $bindable() }: { run: PlayRun; at: number } = $props();

  const lane = $derived(run.lanes[at] ?? run.lanes[0]);
  const system = $derived(lane?.spec.rules ?? 'onceover');
  const languages = $derived(languagesOf(system));
  const language = $derived(languages.find((one) => one.id === settings.language)?.id ?? 'typescript');
  const target = $derived({ ...codeTarget(system), ...(run.scenario.recording?.isBull && { isBull: true }) });
  /** The program connects to the real server, so its sample job must not reach a real queue. */
  const queue = $derived(`demo-${run.scenario.queue}`);
  /** bunqueue's job IDs span all queues, so a sample job with a real ID would block real adds. */
  const key = $derived((lane?.spec.strategy === 'jobId' ? 'demo-' : '') + run.scenario.key);
  const code = $derived(
    lane ? programFor(target, language, { ...blankAdd(), ...draftOf(lane.spec, { ...run.scenario, queue, key }) }) : '',
  );
</script>

<div class="hstack">
  <Select
    label="Lane"
    testid="playground.code.lane"
    options={run.lanes.map((one, value) => ({ value, label: `${value + 1}. ${one.title}` }))}
    bind:value={() => (at < run.lanes.length ? at : 0), (chosen) => (at = chosen)}
  />
  <Select
    label="Language"
    testid="playground.code.language"
    options={languages.map(({ id, label }) => ({ value: id, label }))}
    bind:value={() => language, (chosen) => setSetting('language', chosen)}
  />
</div>
<CodeBlock text={code} {language} testid="playground.code" height={280} />

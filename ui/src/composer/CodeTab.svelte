<!-- @component The add as a program of each client. The last language is remembered. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import { untrack } from 'svelte';
  import type { Language } from '../code/code';
  import CodeBlock from '../code/CodeBlock.svelte';
  import { languagesOf, programFor } from '../code/program';
  import { said } from '../lib/actions';
  import { composer } from '../lib/composer.svelte';
  import { bytes } from '../lib/format';
  import { refreshLibrary } from '../lib/libraries.svelte';
  import { queueLabel } from '../lib/queueId';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { codeTarget, connectedSystem } from '../lib/system';

  const system = $derived(connectedSystem(composer.draft.queue) ?? 'onceover');
  const languages = $derived(languagesOf(system));
  const language = $derived<Language>(languages.find((one) => one.id === settings.language)?.id ?? 'typescript');
  const code = $derived.by(() => {
    try {
      const add = $state.snapshot(composer.draft);
      // A connection's queue list does not name libraries.
      const target = { isBull: !!composer.dry?.isBull, ...codeTarget(system, add.queue) };
      return {
        text: programFor(target, language, { ...add, queue: queueLabel(add.queue) }),
        error: '',
      };
    } catch (reason) {
      const cause = reason instanceof SyntaxError ? 'the payload is not valid JSON.' : (reason as Error).message;
      return { text: '', error: `Cannot generate code: ${cause}` };
    }
  });

  $effect(() => {
    const { queue } = composer.draft;
    untrack(() => void said(refreshLibrary(queue)));
  });
</script>

<Tabs.Root value={language} onValueChange={(chosen) => setSetting('language', chosen)}>
  <Tabs.List class="tabs plain" aria-label="Language">
    {#each languages as one (one.id)}
      <Tabs.Trigger value={one.id} class="tab" data-testid="composer.code.{one.id}">{one.label}</Tabs.Trigger>
    {/each}
  </Tabs.List>
</Tabs.Root>
{#if composer.draft.dataText === null}
  <p class="hstack t2">
    The payload ({bytes(composer.original?.dataBytes ?? 0)}) is not included.
    <button class="btn small" type="button" data-testid="composer.takeData" onclick={() => composer.takeData()}>
      Include payload
    </button>
  </p>
{/if}
{#if code.error}<p class="bad">{code.error}</p>
{:else}
  <CodeBlock text={code.text} {language} testid="composer.code" height={228} />
  <p class="sub">
    {composer.isReplay && system !== 'onceover'
      ? 'Only the options of the form are included.'
      : 'Default options are omitted.'} Secrets in the payload are not masked.
  </p>
{/if}

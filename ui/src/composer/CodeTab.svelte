<!-- @component The add as a program of each client. The last language is remembered. -->
<script lang="ts">
  import { Tabs } from 'bits-ui';
  import type { Language } from '../code/code';
  import { languagesOf, programFor } from '../code/program';
  import CopyButton from '../components/CopyButton.svelte';
  import { composer } from '../lib/composer.svelte';
  import { bytes } from '../lib/format';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { codeTarget, connectedSystem } from '../lib/system';

  let loading = $state(false);
  const system = $derived(connectedSystem() ?? 'onceover');
  const languages = $derived(languagesOf(system));
  const language = $derived<Language>(languages.find((one) => one.id === settings.language)?.id ?? 'typescript');
  const code = $derived.by(() => {
    try {
      return { text: programFor(codeTarget(system), language, $state.snapshot(composer.draft)), error: '' };
    } catch (reason) {
      const cause = reason instanceof SyntaxError ? 'the payload is not valid JSON.' : (reason as Error).message;
      return { text: '', error: `Cannot generate code: ${cause}` };
    }
  });

  async function take() {
    loading = true;
    try {
      await composer.takeData();
    } finally {
      loading = false;
    }
  }
</script>

<Tabs.Root value={language} onValueChange={(chosen) => setSetting('language', chosen)}>
  <Tabs.List class="tabs plain" aria-label="Language">
    {#each languages as one (one.id)}
      <Tabs.Trigger value={one.id} class="tab" data-testid="composer.code.{one.id}">{one.label}</Tabs.Trigger>
    {/each}
  </Tabs.List>
</Tabs.Root>
{#if composer.draft.dataText === null}
  <p class="t2">
    The payload ({bytes(composer.originBytes)}) is not included.
    <button class="link" type="button" disabled={loading} onclick={take}
      >{loading ? 'Loading…' : 'Include payload'}</button
    >
  </p>
{/if}
{#if code.error}<p class="bad">{code.error}</p>
{:else}
  <div class="code">
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
    <pre tabindex="0" data-testid="composer.code">{code.text}</pre>
    <span class="copy"><CopyButton text={code.text} what="the code" testid="composer.code.copy" /></span>
  </div>
  <p class="t3">Default options are omitted. Secrets in the payload are not masked.</p>
{/if}

<style>
  .code {
    position: relative;
    flex: 1;
    display: flex;
    min-height: 0;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
  }
  pre {
    flex: 1;
    min-height: 0;
    overflow: auto;
    padding: 8px 40px 8px 10px;
    tab-size: 4;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .copy {
    position: absolute;
    top: 4px;
    right: 8px;
  }
</style>

<!-- @component The rule as a program of each client, for programs that can be changed. The last language is remembered. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import type { RuleOptions } from '../bindings/RuleOptions';
  import CopyButton from '../components/CopyButton.svelte';
  import { live } from '../lib/live.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { RULE_LANGUAGES, ruleCode, type RuleLanguage } from './ruleCode';

  interface Props {
    open: boolean;
    queue: string;
    rule: RuleOptions;
  }
  let { open = $bindable(), queue, rule }: Props = $props();

  let language = $state<RuleLanguage>(RULE_LANGUAGES.find((one) => one.id === settings.language)?.id ?? 'typescript');
  const code = $derived(open ? ruleCode(language, queue, rule, live.address) : '');
</script>

<Dialog.Root bind:open>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup dialog" data-testid="whatif.code.dialog">
      <Dialog.Title level={2} class="dialog-title">Rule as code</Dialog.Title>
      <Dialog.Description class="t2">
        If you can change the producer, set the deduplication key in its code instead of using a rule.
      </Dialog.Description>
      <div class="row-buttons" role="group" aria-label="Language">
        {#each RULE_LANGUAGES as one (one.id)}
          <button
            class="btn"
            type="button"
            aria-pressed={language === one.id}
            data-testid="whatif.code.{one.id}"
            onclick={() => {
              language = one.id;
              setSetting('language', one.id);
            }}>{one.label}</button
          >
        {/each}
        <CopyButton text={code} what="the code" testid="whatif.code.copy" />
      </div>
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
      <pre tabindex="0" data-testid="whatif.code.text">{code}</pre>
      <div class="row-buttons end"><Dialog.Close class="btn">Close</Dialog.Close></div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  pre {
    min-height: 120px;
    overflow: auto;
    padding: 8px 10px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg0);
    tab-size: 4;
  }
</style>

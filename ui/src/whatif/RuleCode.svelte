<!-- @component The rule as a program of each client, for programs that can be changed. The last language is remembered. -->
<script lang="ts">
  import type { RuleOptions } from '../bindings/RuleOptions';
  import Icon from '../components/Icon.svelte';
  import Highlighted from '../controls/Highlighted.svelte';
  import Modal from '../controls/Modal.svelte';
  import Segmented from '../controls/Segmented.svelte';
  import { copyText } from '../lib/actions';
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

<Modal bind:open title="Rule as code" width={720} testid="whatif.code.dialog">
  <p class="t2">If you can change the producer, set the deduplication key in its code instead of using a rule.</p>
  <div>
    <Segmented
      bind:value={language}
      options={RULE_LANGUAGES.map(({ id, label }) => ({ value: id, label }))}
      label="Language"
      testid="whatif.language"
      onchange={(chosen) => setSetting('language', chosen)}
    />
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
  <pre class="card" tabindex="0" data-testid="whatif.code.text"><Highlighted
      text={code}
      language={language === 'python' || language === 'rust' ? language : 'typescript'}
    /></pre>
  {#snippet footer()}
    <button
      class="btn primary"
      type="button"
      data-testid="whatif.code.copy"
      onclick={() => void copyText(code, 'the code')}
    >
      <Icon name="copy" size={16} />Copy code
    </button>
  {/snippet}
</Modal>

<style>
  pre {
    min-height: 120px;
    overflow: auto;
    padding: var(--s3) var(--s4);
    background: var(--bg2);
    line-height: 19px;
    tab-size: 4;
  }
</style>

<!-- @component A colored program that scrolls, with a button that copies it. -->
<script lang="ts">
  import CopyButton from '../components/CopyButton.svelte';
  import type { Language as Syntax } from '../controls/highlight';
  import Highlighted from '../controls/Highlighted.svelte';
  import type { Language } from './code';

  interface Props {
    text: string;
    language: Language | Syntax;
    testid: string;
    /** In pixels. By default the block is as high as its text. */
    height?: number;
    /** Leaves out the border, for a block that spans a card. */
    flush?: boolean;
  }
  let { text, language, testid, height, flush = false }: Props = $props();

  /** PHP and Go write strings, comments and calls as TypeScript does. */
  const syntax = $derived(
    language === 'raw' ? 'json' : language === 'php' || language === 'go' ? 'typescript' : language,
  );
</script>

<div class={['block', { flush }]}>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
  <pre tabindex="0" style:height={height && `${height}px`} data-testid={testid}><Highlighted
      {text}
      language={syntax}
    /></pre>
  <span class="copy"><CopyButton {text} what="the code" testid="{testid}.copy" /></span>
</div>

<style>
  .block {
    position: relative;
    min-width: 0;
  }
  pre {
    padding: var(--s2) 40px var(--s2) var(--s4);
    overflow: auto;
    background: var(--bg2);
    line-height: 19px;
    tab-size: 4;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .block:not(.flush) pre {
    padding-left: var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--r2);
  }
  .copy {
    position: absolute;
    top: 5px;
    right: var(--s2);
  }
</style>

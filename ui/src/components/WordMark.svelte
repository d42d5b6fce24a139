<!-- @component A decision or a state: icon, word and colour together, never colour alone. -->
<script lang="ts">
  import type { Word } from '../lib/words';
  import Icon from './Icon.svelte';

  interface Props {
    word: Word;
    warn?: boolean;
    /** Colors only the icon. */
    quiet?: boolean;
  }
  let { word, warn = false, quiet = false }: Props = $props();
</script>

<span class="word" style:color="var(--{word.color})">
  <Icon name={word.icon} />
  <span class={['cut', { t2: quiet }]} title={word.text.includes(' ') ? word.text : undefined}>{word.text}</span>
  {#if warn}<span class="warn"><Icon name="warn" size={13} /></span>{/if}
</span>

<style>
  .word {
    display: inline-flex;
    align-items: center;
    gap: 5px;
    min-width: 0;
    max-width: 100%;
    vertical-align: bottom;
  }
</style>

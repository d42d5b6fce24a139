<!-- @component The top of a drawer: the outcome as a headline, then its explanation. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { IconName } from '../lib/icons';
  import type { Tone } from '../lib/table';
  import Icon from './Icon.svelte';
  import Sentence from './Sentence.svelte';

  interface Props {
    tone: Tone;
    icon: IconName;
    title: string;
    testid?: string;
    children?: Snippet;
  }
  let { tone, icon, title, testid, children }: Props = $props();
</script>

<div class="answer" data-testid={testid}>
  <div class="headline">
    <span class="tile tone-{tone}"><Icon name={icon} size={16} /></span>
    <h2 class="text-xl"><Sentence text={title} /></h2>
  </div>
  {@render children?.()}
</div>

<style>
  .answer {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 10px;
    margin-bottom: var(--s3);
    overflow-wrap: anywhere;
  }
  .headline {
    display: flex;
    align-items: flex-start;
    gap: var(--s2);
  }
  h2 {
    padding-top: 2px;
  }
  h2 :global(code) {
    font-size: 16px;
  }
</style>

<!-- @component The top of a drawer: the outcome as a heading, then its reason and evidence. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { IconName } from '../lib/icons';
  import type { Tone } from '../lib/table';

  interface Props {
    tone: Tone;
    icon: IconName;
    title: string;
    testid?: string;
    children: Snippet;
  }
  let { tone, icon, title, testid, children }: Props = $props();
</script>

<div class="outcome" data-testid={testid}>
  <div class="headline">
    <span class="toned tone-{tone}"><Icon name={icon} size={16} /></span>
    <h2><Sentence text={title} /></h2>
  </div>
  {@render children()}
</div>

<style>
  .outcome {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    margin-bottom: 10px;
    overflow-wrap: anywhere;
  }
  .headline {
    display: flex;
    gap: var(--s2);
  }
  span {
    display: flex;
    padding-top: 3px;
  }
  h2,
  h2 :global(code) {
    font-size: 16px;
    font-weight: 650;
    line-height: 22px;
  }
</style>

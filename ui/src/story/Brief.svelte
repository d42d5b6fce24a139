<!-- @component The first two sentences of a text, and the rest on request. -->
<script lang="ts">
  import Sentence from '../components/Sentence.svelte';
  import { isUnfolded, setUnfolded } from './folds';
  import { sentencesOf } from './sentences';

  interface Props {
    /** The parts of the text by their test IDs, most important first. */
    parts: Record<string, string | null | undefined>;
    /** The name under which the choice to read all of it is kept. */
    fold: string;
    links?: [string, string][];
    /** Shows every sentence, because the later ones qualify the first. */
    isWhole?: boolean;
    /** Shows only the first sentence if two have more words than this. */
    wordsMax?: number;
  }
  let { parts, fold, links = [], isWhole = false, wordsMax = Infinity }: Props = $props();

  const split = $derived(Object.entries(parts).map(([id, text]) => ({ id, sentences: sentencesOf(text ?? '') })));
  const firstTwo = $derived(split.flatMap((part) => part.sentences).slice(0, 2));
  const shown = $derived(firstTwo.join(' ').split(' ').length > wordsMax ? 1 : 2);
  const countBefore = (end: number) => split.slice(0, end).reduce((sum, part) => sum + part.sentences.length, 0);
  const isOpen = $derived(isWhole || isUnfolded(fold));
</script>

<p class="num">
  {#each split as { id, sentences }, index (id)}
    {#if sentences.length > 0}
      <span data-testid={id}>
        {#each sentences as text, at (at)}
          <span hidden={!isOpen && countBefore(index) + at >= shown}><Sentence text="{text} " {links} /></span>
        {/each}
      </span>
    {/if}
  {/each}
  {#if !isWhole && countBefore(split.length) > shown}
    <button
      class="link"
      type="button"
      aria-expanded={isOpen}
      data-testid={fold}
      onclick={() => setUnfolded(fold, !isOpen)}
    >
      {isOpen ? 'Less' : 'More'}
    </button>
  {/if}
</p>

<style>
  p {
    overflow-wrap: anywhere;
  }
</style>

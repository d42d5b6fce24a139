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
  }
  let { parts, fold, links = [], isWhole = false }: Props = $props();

  const SHOWN = 2;
  const split = $derived(Object.entries(parts).map(([id, text]) => ({ id, sentences: sentencesOf(text ?? '') })));
  const countBefore = (end: number) => split.slice(0, end).reduce((sum, part) => sum + part.sentences.length, 0);
  const isOpen = $derived(isWhole || isUnfolded(fold));
</script>

<p class="num">
  {#each split as { id, sentences }, index (id)}
    {#if sentences.length > 0}
      <span data-testid={id}>
        {#each sentences as text, at (at)}
          <span hidden={!isOpen && countBefore(index) + at >= SHOWN}><Sentence text="{text} " {links} /></span>
        {/each}
      </span>
    {/if}
  {/each}
  {#if !isWhole && countBefore(split.length) > SHOWN}
    <button
      class="link"
      type="button"
      aria-expanded={isOpen}
      data-testid={fold}
      onclick={() => setUnfolded(fold, !isOpen)}>{isOpen ? 'Less' : 'More'}</button
    >
  {/if}
</p>

<style>
  p {
    overflow-wrap: anywhere;
  }
</style>

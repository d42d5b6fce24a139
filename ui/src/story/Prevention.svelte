<!-- @component One way to prevent a problem, and the other ways on request. -->
<script lang="ts">
  import type { KeyHistoryQuery } from '../bindings/KeyHistoryQuery';
  import type { Prevention } from '../bindings/Prevention';
  import type { Trial } from '../bindings/Trial';
  import CopyButton from '../components/CopyButton.svelte';
  import Highlighted from '../controls/Highlighted.svelte';
  import Brief from './Brief.svelte';
  import { isUnfolded, setUnfolded } from './folds';

  interface Props {
    screen: string;
    /** Best first. `code` can be empty. */
    changes: Prevention[];
    /** The adds on which a change is simulated. Absent if there are none. */
    history: KeyHistoryQuery | undefined;
  }
  let { screen, changes, history }: Props = $props();

  /** The text below a line of code only has to introduce it. */
  const CAPTION_WORDS_MAX = 16;
  const fold = $derived(`${screen}.otherOptions`);
  const isOpen = $derived(isUnfolded(fold));

  async function compare(query: KeyHistoryQuery): Promise<void> {
    const { compareInPlayground } = await import('../playground/compare');
    await compareInPlayground(query);
  }
</script>

{#snippet tryIt(trial: Trial | undefined)}
  {#if trial && history}
    <button
      class="btn small"
      type="button"
      title="Simulate your adds with this change. No job is added."
      data-testid="{screen}.tryIt"
      onclick={() => compare({ ...history, trial })}
    >
      Try it
    </button>
  {/if}
{/snippet}

{#if changes[0]}
  <section class="story-section">
    <div class="story-head">
      <h3 class="grow">Prevent it</h3>
      {#if changes.length > 1}
        <button
          class="link"
          type="button"
          aria-expanded={isOpen}
          data-testid={fold}
          onclick={() => setUnfolded(fold, !isOpen)}
        >
          Other options
        </button>
      {:else if !changes[0].code}{@render tryIt(changes[0].trial)}{/if}
    </div>
    {#each changes as change, at (change.code)}
      <div class={['t2', { gap: at > 0 }]} hidden={at > 0 && !isOpen} data-testid="{screen}.prevention">
        {#if change.code}
          <div class="card hstack change">
            <span class="mono grow"><Highlighted text={change.code} language="typescript" /></span>
            {@render tryIt(change.trial)}
            <CopyButton text={change.code} what="the change" />
          </div>
        {/if}
        <Brief
          parts={{ [`${screen}.advice`]: change.text }}
          fold="{screen}.moreAdvice"
          wordsMax={change.code ? CAPTION_WORDS_MAX : Infinity}
        />
      </div>
    {/each}
  </section>
{/if}

<style>
  .change {
    margin-bottom: 6px;
    padding: 2px var(--s1) 2px var(--s3);
    overflow-wrap: anywhere;
  }
</style>

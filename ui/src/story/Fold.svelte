<!-- @component A section of a drawer that is closed until the user opens it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { isUnfolded, setUnfolded } from './folds';

  interface Props {
    /** Identifies the section in every drawer of its kind. */
    testid: string;
    label: string;
    children: Snippet;
  }
  let { testid, label, children }: Props = $props();

  const isOpen = $derived(isUnfolded(testid));
</script>

<section class="story-section">
  <button
    class="t2"
    type="button"
    aria-expanded={isOpen}
    data-testid={testid}
    onclick={() => setUnfolded(testid, !isOpen)}
  >
    {label}
  </button>
  <div hidden={!isOpen}>{@render children()}</div>
</section>

<style>
  button {
    width: 100%;
    padding: 0;
    border: 0;
    background: none;
    cursor: pointer;
    min-height: 24px;
    text-align: left;
  }
  button::before {
    content: '';
    display: inline-block;
    margin-right: 6px;
    border: 4px solid transparent;
    border-right: 0;
    border-left: 6px solid;
  }
  [aria-expanded='true']::before {
    rotate: 90deg;
  }

  div {
    margin-top: var(--s2);
  }
</style>

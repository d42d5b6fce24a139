<!-- @component What the rule would have done, in a sentence, a bar and what else to know. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { WhatIfView } from '../bindings/WhatIfView';
  import Sentence from '../components/Sentence.svelte';
  import { plural } from '../lib/format';

  interface Props {
    view: WhatIfView;
    /** Takes parts out of the comparison. */
    onleaveout: (parts: string[]) => void;
    /** Counts adds with a key of their own, too, or not. */
    onown: () => void;
    own: boolean;
    children: Snippet;
  }
  let { view, onleaveout, onown, own, children }: Props = $props();

  const equal = $derived(view.absorbed - view.otherData);
</script>

<div class="answer">
  <div class="vstack says" role="status" data-testid="whatif.answer">
    <p class="text-xl"><Sentence text={view.answer} /></p>
    {#if view.data}<p class="t2" data-testid="whatif.data"><Sentence text={view.data} /></p>{/if}
    {#if view.spoiledBy.length > 0}
      <button class="btn" type="button" data-testid="whatif.leaveOut" onclick={() => onleaveout(view.spoiledBy)}>
        Exclude {view.spoiledBy.length > 1 ? 'fields' : 'field'}
      </button>
    {/if}
  </div>
  {#if view.adds > 0}
    <div class="bar-of-adds" aria-hidden="true">
      <i class="tone-gray" style:flex={view.jobs}></i>
      {#if equal > 0}<i class="tone-dedup" style:flex={equal}></i>{/if}
      {#if view.otherData > 0}<i class="tone-accent" style:flex={view.otherData}></i>{/if}
    </div>
    <ul class="num">
      <li><i class="dot tone-gray"></i>{plural(view.jobs, 'job')}</li>
      {#if equal > 0}<li><i class="dot tone-dedup"></i>{plural(equal, 'duplicate')} with the same payload</li>{/if}
      {#if view.otherData > 0}
        <li>
          <i class="dot tone-accent"></i>{plural(view.otherData, 'duplicate')} with a different payload
        </li>
      {/if}
    </ul>
  {/if}
  {#each view.notes as note (note)}<p class="note t3"><Sentence text={note} /></p>{/each}
  {#if view.withOwn > 0}
    <label class="note t2">
      <input type="checkbox" checked={own} data-testid="whatif.own" onchange={onown} />
      <span>
        {own ? 'Including' : 'Include'}
        {plural(view.withOwn, 'add')} with a key or job ID. Rules do not apply to them.
      </span>
    </label>
  {/if}
  {@render children()}
</div>

<style>
  .answer {
    padding: 12px 16px;
    border-bottom: 1px solid var(--line);
  }
  .says {
    justify-items: start;
    gap: var(--s1);
    overflow-wrap: anywhere;
  }
  .text-xl :global(code) {
    font-size: 0.9em;
  }
  .bar-of-adds {
    display: flex;
    gap: 2px;
    height: 8px;
    margin: var(--s3) 0 6px;
    border-radius: 5px;
    overflow: hidden;
  }
  .bar-of-adds i {
    min-width: 2px;
    background: var(--f);
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 18px;
    color: var(--text2);
    font-size: 12px;
  }
  li i {
    margin-right: 6px;
  }
  .note {
    display: flex;
    align-items: center;
    margin-top: 4px;
    font-size: 12px;
  }
  .note input {
    margin-left: 0;
  }
  @container (max-width: 960px) {
    .text-xl {
      font: 600 var(--t-lg) var(--sans);
    }
  }
</style>

<!-- @component What the rule would have done, in a sentence, a bar and what else to know. -->
<script lang="ts">
  import type { WhatIfView } from '../bindings/WhatIfView';
  import Sentence from '../components/Sentence.svelte';
  import { count, plural } from '../lib/format';

  interface Props {
    view: WhatIfView;
    /** Takes parts out of the comparison. */
    onleaveout: (parts: string[]) => void;
    /** Counts adds with a key of their own, too, or not. */
    onown: () => void;
    own: boolean;
  }
  let { view, onleaveout, onown, own }: Props = $props();

  const equal = $derived(view.absorbed - view.otherData);
</script>

<div class="answer">
  <p class="says num" role="status" data-testid="whatif.answer">
    {#if view.absorbed > 0}
      <span
        >{#each view.answer.split(/(\d[\d,]*)/) as piece, i (i)}{#if i % 2 === 1}<b>{piece}</b
            >{:else}{piece}{/if}{/each}</span
      >
    {:else}<Sentence text={view.answer} />{/if}
    {#if view.data}
      <span class={view.otherData > 0 ? 'warn' : 'good'} data-testid="whatif.data">{view.data}</span>
    {/if}
    {#if view.spoiledBy.length > 0}
      <button class="btn" type="button" data-testid="whatif.leaveOut" onclick={() => onleaveout(view.spoiledBy)}>
        Exclude {view.spoiledBy.length > 1 ? 'fields' : 'field'}
      </button>
    {/if}
  </p>
  {#if view.adds > 0}
    <div class="bar-of-adds" aria-hidden="true">
      <i style:flex={view.jobs} style:background="var(--created)"></i>
      {#if equal > 0}<i style:flex={equal} style:background="var(--ctl)"></i>{/if}
      {#if view.otherData > 0}<i style:flex={view.otherData} style:background="var(--warn)"></i>{/if}
    </div>
    <ul class="num">
      <li><i style:background="var(--created)"></i>{plural(view.jobs, 'job')}</li>
      <li><i style:background="var(--ctl)"></i>{plural(equal, 'duplicate')} with the same payload</li>
      <li><i style:background="var(--warn)"></i>{count(view.otherData)} with a different payload</li>
    </ul>
  {/if}
  {#each view.notes as note (note)}<p class="note t3"><Sentence text={note} /></p>{/each}
  {#if view.withOwn > 0}
    <label class="note t2">
      <input type="checkbox" checked={own} data-testid="whatif.own" onchange={onown} />
      <span
        >{own ? 'Including' : 'Include'}
        {plural(view.withOwn, 'add')} with a key or job ID. Rules do not apply to them.</span
      >
    </label>
  {/if}
</div>

<style>
  .answer {
    padding: 12px 16px;
    border-bottom: 1px solid var(--line);
  }
  .says {
    font-size: 17px;
    line-height: 24px;
  }
  .bar-of-adds {
    display: flex;
    gap: 2px;
    height: 10px;
    margin: 10px 0 8px;
    border-radius: 5px;
    overflow: hidden;
  }
  .bar-of-adds i {
    min-width: 2px;
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 18px;
    color: var(--text2);
    font-size: 12px;
  }
  li i {
    display: inline-block;
    width: 9px;
    height: 9px;
    margin-right: 6px;
    border-radius: 2px;
  }
  .note {
    display: flex;
    align-items: center;
    margin-top: 4px;
    font-size: 12px;
  }
  .note input {
    flex: none;
    margin-left: 0;
    accent-color: var(--accent);
  }
  @container (max-width: 900px) {
    .answer {
      padding: 8px 12px;
    }
    .says {
      font-size: 15px;
      line-height: 20px;
    }
  }
</style>

<!-- @component The adds that would have become one job each, those with differing payloads first. A group opens to its adds. -->
<script lang="ts">
  import type { WhatIfGroup } from '../bindings/WhatIfGroup';
  import type { WhatIfView } from '../bindings/WhatIfView';
  import Icon from '../components/Icon.svelte';
  import Moment from '../components/Moment.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { count, plural, visible } from '../lib/format';
  import { go } from '../lib/route.svelte';
  import { CHIPS } from '../lib/words';

  let { view, onmore }: { view: WhatIfView; onmore: () => void } = $props();

  /** The first add of the group that is open: it stays open when the rule changes. */
  let open = $state<number | null>(null);
  const seqOf = (group: WhatIfGroup) => group.first[0]?.seq ?? 0;
  const shared = $derived(view.titledBy.map(visible).join(' · ') || 'Payload');

  /** Up and down go from group to group, as in a table. */
  function keydown(event: KeyboardEvent & { currentTarget: HTMLElement }) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined) return;
    const heads = [...event.currentTarget.querySelectorAll<HTMLElement>('[aria-expanded]')];
    const at = heads.findIndex((head) => head === document.activeElement);
    heads[Math.max(0, at + step)]?.focus();
    event.preventDefault();
  }
</script>

<!-- svelte-ignore a11y_no_static_element_interactions (the arrow keys are for those who know them; Tab reaches all) -->
<div class="groups" onkeydown={keydown}>
  <div class="group head" aria-hidden="true">
    <span></span><span class="cut" title={shared}>{shared}</span><span>Result</span><span class="cut">
      Payload differences
    </span>
  </div>
  {#each view.groups as group (seqOf(group))}
    {const isOpen = $derived(open === seqOf(group))}
    <button
      class="group"
      type="button"
      aria-expanded={isOpen}
      data-testid="whatif.group"
      data-loses={group.loses}
      onclick={() => (open = isOpen ? null : seqOf(group))}
    >
      <span class="t3"><Icon name={isOpen ? 'down' : 'right'} size={13} /></span>
      <span class="cut mono medium" title={visible(group.title)}>{visible(group.title)}</span>
      <span class={['num', { t3: group.adds === 1 }]}>{plural(group.adds, 'add')}, 1 job</span>
      <span class={['differences', { t3: !group.loses }]}><Sentence text={group.data} /></span>
    </button>
    {#if isOpen}
      {#each group.first as add (add.seq)}
        <button
          class="add num"
          type="button"
          title="Show this add"
          data-testid="whatif.add"
          onclick={() => go('adds', { open: String(add.seq) })}
        >
          <span class="t2"><Moment at={add.at} log /></span>
          <WordMark word={CHIPS[add.chip]} />
          <span class="cut" title={add.values.map(({ part, text }) => `${part} ${text}`).join('\n')}>
            {#each add.values as { part, text, differs } (part)}<span class="value">
                <span class="t3">{part}</span> <span class={{ differs }}>{text}</span>
              </span>{/each}
          </span>
        </button>
      {/each}
      {#if group.adds > group.first.length}
        <p class="add t3 num">{count(group.adds - group.first.length)} more</p>
      {/if}
    {/if}
  {/each}
  {#if view.groups.length < view.total}
    <button class="btn more" type="button" data-testid="whatif.more" onclick={onmore}>
      {count(view.total - view.groups.length)} more
    </button>
  {/if}
</div>

<style>
  .groups {
    flex: 1;
  }
  .group {
    display: grid;
    grid-template-columns: 20px minmax(130px, 1fr) 120px minmax(0, 1.8fr);
    gap: 8px;
    align-items: center;
    width: 100%;
    min-height: 34px;
    padding: var(--s1) var(--s4) var(--s1) var(--s3);
    border: 0;
    border-bottom: 1px solid var(--line);
    background: none;
    text-align: left;
    cursor: pointer;
  }
  .group:is(button):hover,
  .add:is(button):hover {
    background: var(--bg2);
  }
  .head {
    position: sticky;
    top: 0;
    min-height: 32px;
    background: var(--bg1);
    color: var(--text3);
    font: 500 var(--t-sm) var(--sans);
    cursor: default;
  }
  .add {
    display: grid;
    grid-template-columns: 104px 104px minmax(0, 1fr);
    gap: 8px;
    align-items: center;
    width: 100%;
    min-height: 26px;
    padding: 0 8px 0 40px;
    border: 0;
    border-bottom: 1px solid var(--line);
    background: var(--bg1);
    font-size: 12px;
    text-align: left;
  }
  .add:is(button) {
    cursor: pointer;
  }
  .differences {
    overflow-wrap: anywhere;
  }
  .differs {
    color: var(--accent);
    font-weight: 600;
  }
  .value {
    margin-right: 12px;
  }
  .more {
    margin: 8px 12px;
  }
</style>

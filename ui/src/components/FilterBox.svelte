<!-- @component The filter above a table. Typing waits a moment before it asks; what can be typed next is offered below. A
  mistake is underlined where it stands. Enter and ↓ move on to the list. -->
<script lang="ts">
  import { onDestroy, tick } from 'svelte';
  import { partAt, suggest, wrongPart, type FilterField, type Suggestion } from '../lib/filter';
  import { enterList } from '../lib/listFocus';
  import Icon from './Icon.svelte';

  interface Props {
    value: string;
    placeholder: string;
    testid: string;
    /** What the rows can be filtered by. */
    fields?: FilterField[];
    /** The broker's complaint about the text. */
    problem?: { field?: string | undefined } | null;
    onchange: (value: string) => void;
  }
  let { value, placeholder, testid, fields = [], problem = null, onchange }: Props = $props();

  const WAIT_MS = 150;
  const uid = $props.id();
  /** What was typed last. It comes back as `value` without the space at its end, which the next word needs. */
  let typedLast = '';
  // The text being typed; follows `value` when that changes elsewhere, for example by Back.
  let text = $derived(value === typedLast.trim() ? typedLast : value);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let input = $state<HTMLInputElement>();
  let cursor = $state(0);
  let scrolled = $state(0);
  /** Whether suggestions are shown; a choice or Esc ends them until the next key. */
  let offering = $state(false);
  /** The suggestion that Enter takes; -1 for none, so that Enter keeps its own meaning. */
  let chosen = $state(-1);

  const offers = $derived(offering ? suggest(text, cursor, fields) : []);
  const wrong = $derived(problem === null ? null : wrongPart(text, problem.field));

  function typed(next: string) {
    text = typedLast = next;
    cursor = input?.selectionStart ?? next.length;
    offering = true;
    chosen = -1;
    clearTimeout(timer);
    timer = setTimeout(() => onchange(next.trim()), WAIT_MS);
  }

  function clear() {
    clearTimeout(timer);
    text = typedLast = '';
    offering = false;
    onchange('');
  }

  function take(offer: Suggestion) {
    const part = partAt(text, cursor);
    const ends = offer.text.endsWith(':') ? '' : ' ';
    const before = text.slice(0, part.start) + offer.text + ends;
    const next = before + text.slice(cursor).trimStart();
    if (input) {
      input.value = next;
      input.focus();
      input.setSelectionRange(before.length, before.length);
    }
    typed(next);
  }

  function keydown(event: KeyboardEvent) {
    if (event.isComposing) return;
    const last = offers.length - 1;
    const offer = offers[chosen];
    if (event.key === 'ArrowDown' && last >= 0) chosen = chosen >= last ? 0 : chosen + 1;
    else if (event.key === 'ArrowUp' && last >= 0) chosen = chosen <= 0 ? last : chosen - 1;
    else if ((event.key === 'Enter' || event.key === 'Tab') && offer) take(offer);
    else if (event.key === 'Enter' || event.key === 'ArrowDown') {
      clearTimeout(timer);
      offering = false;
      onchange(text.trim());
      // The list must first have seen the new filter.
      void tick().then(enterList);
    } else if (event.key === 'Escape') {
      event.stopPropagation();
      if (offers.length > 0) offering = false;
      else if (text) clear();
      else (event.currentTarget as HTMLElement).blur();
    } else return;
    event.preventDefault();
  }

  onDestroy(() => clearTimeout(timer));
</script>

<div class={['box', { problem: problem !== null, filled: text !== '' }]}>
  <Icon name="search" size={16} />
  <div class="line">
    {#if wrong}
      <div class="mirror" aria-hidden="true" style:transform="translateX({-scrolled}px)">
        {text.slice(0, wrong.start)}<span data-testid="{testid}.wrong">{text.slice(wrong.start, wrong.end)}</span>
      </div>
    {/if}
    <input
      type="text"
      role="combobox"
      value={text}
      {placeholder}
      spellcheck="false"
      autocomplete="off"
      aria-label="Filter"
      aria-invalid={problem !== null}
      aria-autocomplete="list"
      aria-expanded={offers.length > 0}
      aria-controls="{uid}-offers"
      aria-activedescendant={chosen >= 0 && offers[chosen] ? `${uid}-${chosen}` : undefined}
      data-testid={testid}
      data-filter
      bind:this={input}
      oninput={(event) => typed(event.currentTarget.value)}
      onkeydown={keydown}
      onscroll={() => (scrolled = input?.scrollLeft ?? 0)}
      onblur={() => (offering = false)}
    />
  </div>
  <div class="below">
    <ul id="{uid}-offers" role="listbox" aria-label="Suggestions" class={{ popup: offers.length > 0 }}>
      {#each offers as offer, i (offer.text)}
        <!-- svelte-ignore a11y_click_events_have_key_events (the box handles the keys) -->
        <li
          id="{uid}-{i}"
          role="option"
          class="menu-item"
          aria-selected={i === chosen}
          data-highlighted={i === chosen ? '' : undefined}
          data-testid="{testid}.offer"
          onpointerdown={(event) => event.preventDefault()}
          onclick={() => take(offer)}
        >
          <code>{offer.text}</code><span class="t3">{offer.hint}</span>
        </li>
      {/each}
    </ul>
  </div>
  {#if text}
    <button class="btn icon ghost" type="button" aria-label="Clear filter" onclick={clear}>
      <Icon name="close" size={14} />
    </button>
  {:else}
    <kbd aria-hidden="true">/</kbd>
  {/if}
</div>

<style>
  .box {
    position: relative;
    display: flex;
    align-items: center;
    gap: 6px;
    flex: 0 1 248px;
    min-width: 130px;
    height: var(--control);
    padding: 0 5px 0 8px;
    border: 1px solid var(--line2);
    border-radius: var(--r2);
    background: var(--bg1);
    color: var(--text3);
  }
  .box.filled {
    flex-basis: 440px;
  }
  .box:focus-within {
    border-color: var(--accent);
    box-shadow: 0 0 0 1px var(--accent);
  }
  .box.problem {
    border-color: var(--danger);
  }
  .below {
    position: absolute;
    top: calc(100% + 4px);
    left: 0;
    z-index: 6;
  }
  ul.popup {
    min-width: 240px;
    padding: 5px;
  }
  li .t3 {
    margin-left: auto;
  }
  .line {
    position: relative;
    flex: 1 1 60px;
    min-width: 0;
    overflow: hidden;
  }
  /* The same text behind the box's, of which only the underline of the mistake is seen. */
  .mirror {
    position: absolute;
    inset: 0;
    color: transparent;
    white-space: pre;
    pointer-events: none;
  }
  .mirror span {
    text-decoration: underline wavy var(--danger);
    text-underline-offset: 3px;
  }
  input {
    position: relative;
    width: 100%;
    padding: 0;
    border: 0;
    background: none;
    color: var(--text);
    outline: none;
  }
  input::placeholder {
    color: var(--text3);
    opacity: 1;
  }
  .box .btn {
    width: 24px;
    height: 24px;
    min-height: 0;
    margin-right: -4px;
  }
</style>

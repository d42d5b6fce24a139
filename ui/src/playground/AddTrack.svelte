<!-- @component The row above the lanes with every step of the script, and the buttons beside it. Steps can be moved, inserted and deleted. -->
<script lang="ts">
  import { tick } from 'svelte';
  import type { Scenario } from '../bindings/Scenario';
  import { isTyping } from '../lib/shortcuts';
  import { deleteStep, insertStep, moveStep, nextAdd, type StepEdit } from './edits';
  import { scale, seconds, type Domain } from './layout';
  import { END, play, START } from './play.svelte';
  import { drawnHandles, handlesOf, nudged, pointerX, timeAt, type Handle } from './track';

  interface Props {
    scenario: Scenario;
    domain: Domain;
    /** The axis must stand still during a drag, or the add would slip away from the pointer. */
    ondrag: (isDragging: boolean) => void;
  }
  let { scenario, domain, ondrag }: Props = $props();

  /** A shorter movement is a click. */
  const DRAG_MIN_PX = 3;
  /** With more steps than this, the row has one tab stop. */
  const TAB_STOPS_MAX = 12;
  const LARGE_NUDGE = 10;
  const INSERT_NUDGE = 3;

  let row = $state<HTMLElement>();
  let width = $state(0);
  /** A selection ends when something else changes the script, because its index may then be another step's. */
  let selection = $state.raw<StepEdit | null>(null);
  let drag: { start: StepEdit; pointerX: number; handleX: number; hasMoved: boolean } | null = null;
  let keyPress = {};

  const handles = $derived(handlesOf(scenario, domain, width));
  const selected = $derived(
    selection?.scenario.script === scenario.script
      ? handles.find(({ index }) => index === selection?.index)
      : undefined,
  );
  const drawn = $derived(drawnHandles(handles, selected));
  const passed = $derived(scenario.script.filter(({ atMs }) => atMs <= play.position).length);

  function apply(edit: StepEdit, gesture?: object): void {
    play.edit(edit.scenario, gesture);
    selection = { scenario: play.scenario ?? edit.scenario, index: edit.index };
  }

  function inserted(atMs: number): StepEdit {
    // An empty scenario has no answer to hide.
    if (scenario.script.length === 0) play.seek(END);
    return insertStep(scenario, { atMs, act: nextAdd(scenario), note: null });
  }

  function startDrag(event: PointerEvent): void {
    if (!row || event.button !== 0 || !event.isPrimary) return;
    // A focused handle would take the arrow keys from the presenter's remote.
    if (document.activeElement instanceof HTMLElement) document.activeElement.blur();
    const x = pointerX(event, row);
    const step = (event.target as HTMLElement).dataset.step;
    const start = step ? { scenario, index: Number(step) } : inserted(timeAt(x, domain, width));
    const handleX = scale(domain, width)(start.scenario.script[start.index]?.atMs ?? 0);
    drag = { start, pointerX: x, handleX, hasMoved: false };
    ondrag(true);
    apply(start, drag);
  }

  function continueDrag(event: PointerEvent): void {
    if (!row || !drag || !event.isPrimary) return;
    const distance = pointerX(event, row) - drag.pointerX;
    drag.hasMoved ||= Math.abs(distance) >= DRAG_MIN_PX;
    if (!drag.hasMoved) return;
    apply(moveStep(drag.start.scenario, drag.start.index, timeAt(drag.handleX + distance, domain, width)), drag);
  }

  function endDrag(): void {
    drag = null;
    ondrag(false);
  }

  async function focus(index: number | undefined): Promise<void> {
    if (index === undefined) return;
    selection = { scenario, index };
    await tick();
    row?.querySelector<HTMLElement>(`[data-step="${index}"]`)?.focus();
  }

  /** Inserts an add after the selected step, or else at the paused position, or else after the last step. */
  function insert(takesFocus: boolean): void {
    const isPaused = play.position !== START && play.position !== END;
    const after = (selected ?? handles.at(-1))?.atMs ?? 0;
    const edit = inserted(isPaused && !selected ? Math.floor(play.t) : nudged(after, INSERT_NUDGE, domain));
    apply(edit);
    if (takesFocus) void focus(edit.index);
  }

  function deleteSelected(takesFocus: boolean): void {
    if (!selected) return;
    const place = handles.indexOf(selected);
    play.edit(deleteStep(scenario, selected.index));
    selection = null;
    if (takesFocus) void focus((handles[place] ?? handles.at(-1))?.index);
  }

  function handleKeydown(event: KeyboardEvent, handle: Handle): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (!event.repeat) keyPress = {};
    selection = { scenario, index: handle.index };
    if (event.key === 'ArrowLeft' || event.key === 'ArrowRight') {
      const steps = (event.key === 'ArrowLeft' ? -1 : 1) * (event.shiftKey ? LARGE_NUDGE : 1);
      const edit = moveStep(scenario, handle.index, nudged(handle.atMs, steps, domain));
      apply(edit, keyPress);
      void focus(edit.index);
    } else if (event.key === 'ArrowUp' || event.key === 'ArrowDown') {
      const place = handles.findIndex(({ index }) => index === handle.index);
      void focus(handles[place + (event.key === 'ArrowUp' ? -1 : 1)]?.index);
    } else if (event.key === 'Enter' || event.key === 'Insert') insert(true);
    else return;
    event.preventDefault();
  }

  function windowKeydown(event: KeyboardEvent): void {
    if (!selected || drag || !['Delete', 'Backspace'].includes(event.key) || isTyping(event.target)) return;
    if (document.activeElement?.closest('[role="dialog"], [role="menu"]')) return;
    deleteSelected(!!row?.contains(document.activeElement));
    event.preventDefault();
  }
</script>

<svelte:window onpointermove={continueDrag} onpointerup={endDrag} onpointercancel={endDrag} onkeydown={windowKeydown} />

<!-- svelte-ignore a11y_no_noninteractive_element_interactions (the handles and buttons do the same by keyboard) -->
<div
  class="track"
  role="group"
  aria-label="Adds. Left and Right move an add, Up and Down select another, Enter inserts one, and Delete removes it."
  data-testid="playground.track"
  bind:this={row}
  bind:clientWidth={width}
  onpointerdown={startDrag}
  onmousedown={(event) => event.preventDefault()}
>
  {#each drawn as handle (handle.index)}
    <div
      class={[
        `handle ${handle.level}`,
        { work: !handle.isAdd, upcoming: handle.index >= passed, selected: handle.index === selected?.index },
      ]}
      style:left="{handle.x}px"
      style:width="{handle.width}px"
      role="slider"
      tabindex={handles.length <= TAB_STOPS_MAX || handle.index === (selected ?? drawn[0])?.index ? 0 : -1}
      title="{handle.name} at {seconds(handle.atMs)}"
      aria-label={handle.name}
      aria-valuemin={0}
      aria-valuemax={Math.max(domain.to, handle.atMs)}
      aria-valuenow={handle.atMs}
      aria-valuetext={seconds(handle.atMs)}
      data-testid="playground.handle"
      data-step={handle.index}
      onfocus={() => (selection = { scenario, index: handle.index })}
      onkeydown={(event) => handleKeydown(event, handle)}
    >
      {handle.label}
    </div>
  {/each}
</div>
<div class="hstack actions">
  <button
    class="btn small"
    type="button"
    data-testid="playground.insert"
    onclick={({ detail }) => insert(detail === 0)}
  >
    Insert
  </button>
  {#if selected}
    <button
      class="btn small"
      type="button"
      data-testid="playground.delete"
      onclick={({ detail }) => deleteSelected(detail === 0)}
    >
      Delete
    </button>
    <b class="num selection" data-testid="playground.selected">
      <span class="cut">{selected.name}</span> at {seconds(selected.atMs)}
    </b>
  {/if}
</div>

<style>
  .track {
    position: relative;
    height: 36px;
    border-radius: 6px;
    background: var(--sel);
    cursor: copy;
    touch-action: none;
    -webkit-user-select: none;
    user-select: none;
  }
  .handle {
    position: absolute;
    top: 5px;
    display: grid;
    place-content: center;
    height: 26px;
    border: 1.5px solid var(--accent);
    border-radius: 13px;
    background: var(--bg1);
    font-size: 11px;
    font-weight: 600;
    white-space: nowrap;
    transform: translateX(-50%);
    cursor: ew-resize;
  }
  .upper,
  .lower {
    top: 0;
    height: 18px;
  }
  .lower {
    top: 18px;
  }
  .work {
    border-color: var(--ctl);
    border-radius: 4px;
  }
  .upcoming {
    border-style: dashed;
    color: var(--text2);
  }
  .handle:hover {
    box-shadow: 0 0 0 1px var(--accent);
  }
  .selected {
    z-index: 1;
    background: var(--accent);
    color: var(--on);
  }
  .selection {
    display: flex;
    min-width: 0;
    white-space: pre;
  }
  .actions {
    gap: 6px;
    min-width: 0;
  }
</style>

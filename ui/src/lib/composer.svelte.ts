// The composer's state: the add being written, how often it is to be sent, the run that sends it, and whether its sheet is
// open. The draft survives closing the sheet, and a run the window.
import type { DraftView } from '../bindings/DraftView';
import type { DryRun } from '../bindings/DryRun';
import type { NewAdd } from '../bindings/NewAdd';
import type { RunProgress } from '../bindings/RunProgress';
import { formatJson } from '../composer/formatJson';
import { blankAdd } from './blankAdd';
import { ask } from './live.svelte';
import { isBullMq } from './queueId';
import { toasts } from './toasts.svelte';
import { currentTarget, goAt, LOCAL, onSwitch } from './route.svelte';

export { blankAdd };

export type ComposerTab = 'form' | 'json' | 'code';

/** Payloads up to this size are written into the form at once; larger ones when somebody wants to edit them. Bytes. */
const TEXT_AT_ONCE_BYTES = 64 * 1024;
const RUN_EVERY_MS = 250;

class Composer {
  open = $state(false);
  /** Whether the sheet begins at the button that sends. */
  ready = false;
  tab = $state<ComposerTab>('form');
  draft = $state<NewAdd>(blankAdd());
  /** The add that a replay starts from. */
  original = $state.raw<DraftView | null>(null);
  /** Fields whose text says nothing that can be sent, by name, with what is wrong. */
  problems = $state<Record<string, string>>({});
  /** What would become of the draft now; null while that is not known. */
  dry = $state.raw<DryRun | null>(null);
  /** Counts the drafts, so that fields forget the text of the one before. */
  edition = $state(0);
  /** Resolves once the draft has what was typed in the JSON tab, which the host parses. */
  parsed = Promise.resolve();
  times = $state(1);
  gapMs = $state(0);
  connections = $state(1);
  /** The last run that this window knows of. */
  run = $state.raw<RunProgress | null>(null);

  /** The field that the broker complains about, by its name on the wire. */
  get wrong(): string | null {
    return this.dry?.field ?? null;
  }

  get isReplay(): boolean {
    return this.original !== null;
  }

  /** The draft as it is sent. An unedited payload is left out, so that the server sends its exact bytes. */
  get request(): NewAdd {
    const add = $state.snapshot(this.draft);
    const { original } = this;
    if (!original) return add;
    const dataText = add.dataText ?? original.dataText;
    // Another library cannot use the original request.
    if (isBullMq(add.queue) !== isBullMq(original.add.queue)) return { ...add, source: undefined, dataText };
    return { ...add, source: original.add.source, dataText: dataText === original.dataText ? null : dataText };
  }

  /** Whether the end of the run is still to be told. */
  private follows = false;
  private timer: ReturnType<typeof setTimeout> | undefined;

  set(draft: NewAdd): void {
    this.draft = draft;
    this.original = null;
    this.renew();
    this.times = 1;
    this.gapMs = 0;
    this.connections = 1;
  }

  /** The draft changed elsewhere than in the fields. */
  renew(): void {
    this.problems = {};
    this.dry = null;
    this.edition += 1;
  }

  /** Puts the original payload into the draft, to be edited. */
  takeData(): void {
    this.draft.dataText ??= this.original?.dataText ?? '';
  }

  /** Follows a run until its end, wherever the user goes meanwhile. */
  follow(begins = false): void {
    clearTimeout(this.timer);
    this.follows = true;
    if (begins) this.run = null;
    this.timer = setTimeout(() => void this.look(), RUN_EVERY_MS);
  }

  private async look(): Promise<void> {
    try {
      this.run = (await ask({ type: 'run' }, LOCAL)).run;
    } catch {
      // The link tells why; the run is looked at again.
    }
    if (!this.run || this.run.going) this.follow();
    else if (this.follows) {
      this.follows = false;
      // In the sheet the figures are on the screen already.
      if (!this.open) ended(this.run);
    }
  }
}

function ended(run: RunProgress): void {
  const text = run.error ? `${run.sentence} ${run.error}` : run.sentence;
  const offer = { label: 'Show adds', run: () => showRun(run.id) };
  if (run.answered < run.times || run.rejected > 0) toasts.error(text, offer);
  else toasts.done(text, offer);
}

/** Goes to the adds of a run. */
export function showRun(id: number): void {
  composer.open = false;
  goAt(LOCAL, 'adds', { q: `run:${id}` });
}

export const composer = new Composer();
// A draft belongs to one connection: its origin is an entry in that add log, and other servers accept other options.
onSwitch(() => {
  composer.open = false;
  composer.set(blankAdd());
});

/** Opens the composer. Without `draft`, it continues the previous draft, unless that was a replay. */
export function openComposer(draft?: Partial<NewAdd>): void {
  if (draft) composer.set({ ...blankAdd(), dataText: '', ...draft });
  else if (composer.isReplay) composer.set(blankAdd());
  composer.tab = 'form';
  composer.ready = false;
  composer.open = true;
}

/** Opens the composer with an earlier add, which is selected by its number or by its job's ID. */
export async function openReplay(
  selected: { seq: number } | { id: string },
  { tab = 'form', times = 1, ready = false }: { tab?: ComposerTab; times?: number; ready?: boolean } = {},
): Promise<void> {
  const target = currentTarget();
  const view = await ask({ type: 'draft', ...selected });
  if (view.refusal && tab !== 'code') throw new Error(view.refusal);
  // The dialog opens with its prediction, so that a quick Enter cannot send a replay without one. The dialog reports any error.
  const dry = await ask({ type: 'dryRun', ...view.add }, target).catch(() => null);
  if (target !== currentTarget()) return;
  const isSmall = view.dataBytes <= TEXT_AT_ONCE_BYTES;
  // Most servers store a payload on one line.
  const formatted = isSmall && !view.dataText.includes('\n') ? formatJson(view.dataText) : null;
  composer.set(view.add);
  composer.original = { ...view, dataText: formatted ?? view.dataText };
  if (isSmall) composer.takeData();
  composer.dry = dry;
  composer.tab = tab;
  composer.ready = ready && !dry?.warning;
  composer.times = times;
  composer.connections = times > 1 ? 4 : 1;
  composer.open = true;
}

// The composer's state: the add being written, how often it is to be sent, the run that sends it, and whether its sheet is
// open. The draft survives closing the sheet, and a run the window.
import type { AddRow } from '../bindings/AddRow';
import type { DraftView } from '../bindings/DraftView';
import type { DryRun } from '../bindings/DryRun';
import type { JobsPreview } from '../bindings/JobsPreview';
import type { NewAdd } from '../bindings/NewAdd';
import type { RunProgress } from '../bindings/RunProgress';
import type { Trial } from '../bindings/Trial';
import { blankAdd } from './blankAdd';
import { ask } from './live.svelte';
import { toasts } from './toasts.svelte';
import { currentTarget, goAt, LOCAL, onSwitch } from './route.svelte';

export { blankAdd };

export type ComposerTab = 'form' | 'json' | 'code';
export type Predicted = Pick<DryRun, 'chip' | 'why' | 'reason'> & Partial<DryRun>;

/** A replay whose options the server keeps, including those that the form does not have. */
export interface StoredReplay {
  /** The job that the add created or returned. */
  id: string;
  /** The add, unless the replay starts from the job. */
  add?: AddRow;
  /** The original payload. */
  text: string;
  /** The plan to confirm, with its warning. Only edited options or a refusal replace it. */
  preview: JobsPreview;
  /** The edited options that the plan is for, as JSON. */
  previewed?: string | undefined;
}

/** Payloads up to this size are written into the form at once; larger ones when somebody wants to edit them. Bytes. */
const TEXT_AT_ONCE_BYTES = 64 * 1024;
const RUN_EVERY_MS = 250;

class Composer {
  open = $state(false);
  /** Whether the sheet begins at the button that sends. */
  ready = false;
  tab = $state<ComposerTab>('form');
  draft = $state<NewAdd>(blankAdd());
  stored = $state.raw<StoredReplay | null>(null);
  /** The draft's payload before any edits. */
  originalText = $state<string | null>(null);
  /** What is different when the draft's origin is sent again. */
  notes = $state.raw<string[]>([]);
  /** Size of the origin's payload. */
  originBytes = $state(0);
  /** Fields whose text says nothing that can be sent, by name, with what is wrong. */
  problems = $state<Record<string, string>>({});
  /** What would become of the draft now; null while that is not known. */
  dry = $state.raw<Predicted | null>(null);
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
    return this.draft.origin !== null || this.stored !== null;
  }

  /** Whether the end of the run is still to be told. */
  private follows = false;
  private timer: ReturnType<typeof setTimeout> | undefined;

  set(draft: NewAdd): void {
    this.draft = draft;
    this.originalText = draft.dataText;
    this.stored = null;
    this.notes = [];
    this.originBytes = 0;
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

  setDraft(view: DraftView): void {
    this.set(view.add);
    this.notes = view.notes;
    this.originBytes = view.dataBytes;
  }

  /** Takes the origin's payload into the draft, to be changed. */
  async takeData(): Promise<void> {
    const { origin, dataText } = this.draft;
    if (origin === null || dataText !== null) return;
    const edition = this.edition;
    const data = await ask({ type: 'addData', seq: origin, plain: false });
    if (edition !== this.edition || !data.complete) return;
    this.originalText = data.text;
    this.draft.dataText ??= data.text;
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

/**
 * Opens the composer. Without `draft`, it continues the previous draft, unless that was a replay.
 * `origin` is the logged add it was made from, whose payload stands when the draft has no `dataText` of its own.
 */
export function openComposer(draft?: Partial<NewAdd>, origin: number | null = null): void {
  if (draft) composer.set({ ...blankAdd(), dataText: origin === null ? '' : null, ...draft, origin });
  else if (composer.isReplay) composer.set(blankAdd());
  composer.tab = 'form';
  composer.ready = false;
  composer.open = true;
}

/** Returns the add with the options that some advice proposes. */
export function withTrial(add: NewAdd, trial?: Trial): NewAdd {
  if (!trial) return add;
  const { prefersKey, ttlMs = add.ttlMs, ...options } = trial;
  const identity = prefersKey && !add.dedupHash ? { jobId: null, dedupId: add.dedupId ?? add.jobId } : {};
  return { ...add, ...identity, ...options, ttlMs: ttlMs || null };
}

/** Opens the composer with a logged add. */
export async function openLogged(
  seq: number,
  {
    tab = 'form',
    times = 1,
    ready = false,
    trial,
  }: { tab?: ComposerTab; times?: number; ready?: boolean; trial?: Trial | undefined } = {},
): Promise<void> {
  const target = currentTarget();
  const view = await ask({ type: 'draft', seq });
  view.add = withTrial(view.add, trial);
  // The dialog opens with its prediction, so that a quick Enter cannot send a replay without one. The dialog reports any error.
  const dry = await ask({ type: 'dryRun', ...view.add }).catch(() => null);
  if (target !== currentTarget()) return;
  composer.setDraft(view);
  composer.dry = dry;
  composer.tab = tab;
  composer.ready = ready;
  composer.times = times;
  composer.connections = times > 1 ? 4 : 1;
  composer.open = true;
  if (view.dataBytes <= TEXT_AT_ONCE_BYTES) await composer.takeData();
}

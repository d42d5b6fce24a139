// Keeps a payload edit when its editor disappears, for example because another row was clicked.
import { goAt, type Target } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';
import { editing } from './jobActions.svelte';

export interface UnsavedEdit {
  /** The job as it was when the edit began. The server refuses to save the edit if the job has changed. */
  seen: { id: string; generation: number; dataMark: string };
  before: string;
  text: string;
}

const edits = new Map<string, UnsavedEdit>();

const keyOf = (target: Target, id: string): string => JSON.stringify([target, id]);

export function keepEdit(target: Target, edit: UnsavedEdit): void {
  const { id } = edit.seen;
  edits.set(keyOf(target, id), edit);
  const run = () => {
    goAt(target, 'jobs', { open: id });
    editing.id = id;
  };
  toasts.suggest(
    'Your payload edit is not saved. To continue it, edit that job again.',
    { label: 'Continue editing', run },
    target,
  );
}

export function takeEdit(target: Target, id: string): UnsavedEdit | undefined {
  const edit = edits.get(keyOf(target, id));
  edits.delete(keyOf(target, id));
  return edit;
}

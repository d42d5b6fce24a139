// The parts of drawers that stay open once the user has opened them.
import { setSetting, settings } from '../lib/settings.svelte';

export const isUnfolded = (name: string): boolean => settings.openFolds.includes(name);

export function setUnfolded(name: string, isOpen: boolean): void {
  const others = settings.openFolds.filter((other) => other !== name);
  setSetting('openFolds', isOpen ? [...others, name] : others);
}

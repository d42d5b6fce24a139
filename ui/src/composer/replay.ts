// Opens the replay of an add.
import type { AddRow } from '../bindings/AddRow';
import { said } from '../lib/actions';
import { openReplay } from '../lib/composer.svelte';

export function replayAdd({ seq }: Pick<AddRow, 'seq'>): void {
  void said(openReplay({ seq }, { ready: true }));
}

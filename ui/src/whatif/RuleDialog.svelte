<!-- @component Confirms that a queue's rule is applied, enforced or removed. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { SetRule } from '../bindings/SetRule';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { resultText, type Perform } from '../lib/actions';
  import { visible } from '../lib/format';
  import { toasts } from '../lib/toasts.svelte';

  let { open = $bindable(), change, children }: { open: boolean; change: SetRule; children: Snippet } = $props();

  const isEnforcing = $derived(change.rule !== null && !change.mark);

  async function apply(send: Perform): Promise<void> {
    // Undoing an enforced rule would release its keys without a preview.
    const hidesUndo = isEnforcing;
    const result = await send({ type: 'useRule', ...change }, hidesUndo && 'ok');
    if (hidesUndo && result?.ok) toasts.done(resultText(result));
  }
</script>

<ConfirmDialog
  bind:open
  title={`${change.rule ? 'Apply rule to' : 'Remove rule from'} queue "${visible(change.queue)}"`}
  verb={isEnforcing ? 'Enforce rule' : change.rule ? 'Start dry run' : 'Remove rule'}
  danger={!change.rule}
  testid="whatif.use.dialog"
  run={apply}
>
  {@render children()}
</ConfirmDialog>

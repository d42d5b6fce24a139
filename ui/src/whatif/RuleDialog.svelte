<!-- @component Confirms that a queue's rule is applied, enforced or removed, and says how many keys that releases. -->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte';
  import type { RulePreview } from '../bindings/RulePreview';
  import type { SetRule } from '../bindings/SetRule';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { resultText, type Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { visible } from '../lib/format';
  import { ask } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';

  let { open = $bindable(), change, children }: { open: boolean; change: SetRule; children: Snippet } = $props();

  const isEnforcing = $derived(change.rule !== null && !change.mark);
  const preview = new Detail<RulePreview>();
  const refresh = () => preview.load(() => ask({ type: 'rulePreview', ...change }), true);

  // The screen reloads its rule, which must not replace the preview of an equal change.
  const subject = $derived(open && JSON.stringify(change));
  $effect(() => {
    if (subject) void untrack(refresh);
  });

  async function apply(send: Perform): Promise<void> {
    // Undoing an enforced rule would release its keys without a preview.
    const hidesUndo = isEnforcing;
    const result = await send({ type: 'useRule', ...change, plan: preview.value?.plan }, hidesUndo && 'ok');
    if (hidesUndo && result?.ok) toasts.done(resultText(result));
  }
</script>

<ConfirmDialog
  bind:open
  title={`${change.rule ? 'Apply rule to' : 'Remove rule from'} queue "${visible(change.queue)}"`}
  verb={isEnforcing ? 'Enforce rule' : change.rule ? 'Start dry run' : 'Remove rule'}
  danger={!change.rule || !!preview.value?.keys}
  off={preview.value ? null : (preview.error ?? 'Counting keys…')}
  {refresh}
  testid="whatif.use.dialog"
  run={apply}
>
  {@render children()}
  <p class={['gap', { warn: preview.error ?? preview.value?.keys }]} role="status" data-testid="whatif.use.keys">
    <Sentence
      text={preview.value ? (preview.value.note ?? 'No keys are released.') : (preview.error ?? 'Counting keys…')}
    />
  </p>
</ConfirmDialog>

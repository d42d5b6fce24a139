<!-- @component A form that changes a setting of the local broker. If the broker refuses, it stays open and shows why. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { SettingChange } from '../bindings/SettingChange';
  import ConnectionLabel from '../components/ConnectionLabel.svelte';
  import Modal from '../controls/Modal.svelte';
  import { resultText, runConfirmed } from '../lib/actions';
  import { live } from '../lib/live.svelte';
  import { LOCAL } from '../lib/route.svelte';
  import { toasts } from '../lib/toasts.svelte';

  interface Props {
    title: string;
    verb: string;
    testid: string;
    change: SettingChange;
    /** Why the form cannot be submitted yet. */
    problem: string | null;
    /** Receives the broker's report. By default it is shown as a toast. */
    ondone?: (report: string) => void;
    onclose: () => void;
    children: Snippet;
  }
  let { title, verb, testid, change, problem, ondone, onclose, children }: Props = $props();

  const form = $props.id();
  let busy = $state(false);
  let isOpen = true;
  const blocker = $derived(live.canAct ? problem : 'Not connected to the broker.');

  $effect(() => () => (isOpen = false));

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (busy) return;
    if (blocker !== null) return toasts.error(blocker);
    // A long import can finish after the dialog was closed, when its props are gone.
    const report = ondone ?? ((message: string): unknown => toasts.done(message));
    busy = true;
    const succeeded = await runConfirmed(LOCAL, async (send) => {
      const result = await send({ type: 'changeSetting', change }, 'ok');
      if (result?.ok) report(resultText(result));
    });
    busy = false;
    if (succeeded && isOpen) onclose();
  }
</script>

<Modal open {title} {testid} width={560} {onclose}>
  <form id={form} class="vstack" onsubmit={submit} oninput={() => toasts.dismissDialogError()}>
    {@render children()}
  </form>
  {#snippet footer()}
    <ConnectionLabel target={LOCAL} />
    <button class="btn ghost" type="button" data-testid="{testid}.cancel" onclick={onclose}>
      {busy ? 'Hide' : 'Cancel'}
    </button>
    <button class="btn primary" {form} aria-disabled={busy} aria-busy={busy} data-testid="{testid}.confirm">
      {busy ? 'Working…' : verb}
    </button>
  {/snippet}
</Modal>

<style>
  form {
    gap: var(--s3);
  }
</style>

<!-- @component A form that changes a setting of the local broker. If the broker refuses, it stays open and shows why. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { SettingChange } from '../bindings/SettingChange';
  import ConnectionLabel from '../components/ConnectionLabel.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import Modal from '../controls/Modal.svelte';
  import { live } from '../lib/live.svelte';
  import { LOCAL } from '../lib/route.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { changeSetting } from './changeSetting';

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
  let refusal = $state<string | null>(null);
  const blocker = $derived(live.canAct ? problem : 'Not connected to the broker.');

  $effect(() => () => (isOpen = false));

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (busy) return;
    refusal = blocker;
    if (refusal !== null) return;
    // A long import can finish after the dialog was closed, when its props are gone.
    const report = ondone ?? ((message: string): unknown => toasts.done(message));
    busy = true;
    const result = await changeSetting(change);
    busy = false;
    if (result.ok) report(result.message);
    else if (isOpen) refusal = result.message;
    else toasts.error(result.message);
    if (result.ok && isOpen) onclose();
  }
</script>

<Modal open {title} {testid} width={560} {onclose}>
  <form id={form} class="vstack" onsubmit={submit} oninput={() => (refusal = null)}>{@render children()}</form>
  {#if refusal !== null}
    <p class="callout tone-danger" role="alert" data-testid="{testid}.error">
      <Icon name="warn" /><Sentence text={refusal} />
    </p>
  {/if}
  {#snippet footer()}
    <ConnectionLabel target={LOCAL} />
    <button class="btn ghost" type="button" data-testid="{testid}.cancel" onclick={onclose}
      >{busy ? 'Hide' : 'Cancel'}</button
    >
    <button class="btn primary" {form} aria-disabled={busy} aria-busy={busy} data-testid="{testid}.confirm"
      >{busy ? 'Working…' : verb}</button
    >
  {/snippet}
</Modal>

<style>
  form {
    gap: var(--s3);
  }
  .callout {
    white-space: pre-wrap;
  }
</style>

<!-- @component A rule's TTL: a field that accepts any duration, and buttons for common ones. An empty field means no TTL. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Segmented from '../controls/Segmented.svelte';
  import { expectedDuration, formatDuration, parseDuration } from '../lib/durations';
  import { span } from '../lib/format';

  interface Props {
    /** In milliseconds. */
    value: number | null;
    /** Whether the typed text is rejected, in which case `value` is an earlier TTL. */
    invalid: boolean;
    onchange: (ttlMs: number | null) => void;
  }
  let { value, invalid = $bindable(), onchange }: Props = $props();

  const PRESETS = ['30s', '10m', '1h', 'none'].map((text) => ({ value: text, label: text === 'none' ? 'None' : text }));

  const id = $props.id();
  let input = $state<HTMLInputElement>();
  let text = $state('');

  /** Returns null for no TTL, and undefined if the text is rejected. */
  const parse = (typed: string): number | null | undefined =>
    typed.trim() === '' ? null : parseDuration(typed) || undefined;
  const ttl = $derived(parse(text));
  const preset = $derived(ttl === undefined ? '' : ttl === null ? 'none' : formatDuration(ttl));
  const hint = $derived.by(() => {
    if (ttl === null) return 'Each key is held until its job finishes.';
    if (ttl !== undefined) return `Each key is held for ${span(ttl)}.`;
    return parseDuration(text) === 0 ? 'TTL: at least 1ms, or empty for no TTL.' : `TTL: ${expectedDuration(text)}.`;
  });

  // Responses to earlier keystrokes must not overwrite what the user is typing.
  $effect.pre(() => {
    const current = value;
    untrack(() => {
      if (ttl !== current && document.activeElement !== input) text = current === null ? '' : formatDuration(current);
    });
  });
  $effect(() => {
    invalid = ttl === undefined;
  });

  function enter(typed: string): void {
    text = typed;
    if (ttl !== undefined) onchange(ttl);
  }
</script>

<div class="hstack">
  <input
    class="field grow num"
    aria-label="TTL"
    aria-describedby={id}
    aria-invalid={ttl === undefined}
    placeholder="No TTL"
    autocomplete="off"
    spellcheck="false"
    data-testid="whatif.ttl"
    bind:this={input}
    bind:value={() => text, enter}
  />
  <Segmented
    bind:value={() => preset, (chosen) => enter(chosen === 'none' ? '' : chosen)}
    options={PRESETS}
    label="Common TTLs"
    testid="whatif.ttl.preset"
  />
</div>
<p {id} class={['sub', { bad: ttl === undefined }]} data-testid="whatif.ttl.hint">{hint}</p>

<style>
  input {
    width: 0;
  }
  p {
    margin-top: var(--s1);
  }
</style>

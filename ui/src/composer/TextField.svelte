<!-- @component A line of text, or a list of them separated by commas. -->
<script lang="ts">
  import { composer } from '../lib/composer.svelte';
  import Field from './Field.svelte';

  interface Props {
    label: string;
    /** Name on the wire; also marks the field that the broker complains about. */
    name: string;
    value: string;
    placeholder?: string;
    hint?: string;
    disabled?: boolean;
    options?: string[];
    onchange: (text: string) => void;
  }
  let { label, name, value, placeholder = '', hint = '', disabled = false, options, onchange }: Props = $props();

  const id = $props.id();
  const wrong = $derived(composer.wrong === name);
</script>

<Field {label} {id} {hint}>
  <input
    {id}
    class="field mono"
    {disabled}
    {placeholder}
    {value}
    spellcheck="false"
    autocomplete="off"
    list={options ? `${id}-options` : undefined}
    aria-invalid={wrong ? true : undefined}
    data-testid="composer.{name}"
    oninput={(event) => onchange(event.currentTarget.value)}
  />
  {#if options}<datalist id="{id}-options">
      {#each options as option (option)}<option value={option}></option>{/each}
    </datalist>{/if}
</Field>

<style>
  /* Chromium's own arrow for the suggestions does not match the other controls. */
  input::-webkit-calendar-picker-indicator {
    display: none !important;
  }
</style>

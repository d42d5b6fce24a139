<!-- @component A row of radio buttons, for choosing among a few short options. -->
<script lang="ts" generics="Value extends string | number">
  import type { Choice } from './choice';

  interface Props {
    value: Value;
    options: readonly Choice<Value>[];
    /** The accessible name. */
    label: string;
    /** Each radio button gets the test ID `TESTID.VALUE`. */
    testid: string;
    disabled?: boolean;
    onchange?: (value: Value) => void;
  }
  let { value = $bindable(), options, label, testid, disabled = false, onchange }: Props = $props();

  const name = $props.id();

  function choose(chosen: Value): void {
    value = chosen;
    onchange?.(chosen);
  }
</script>

<div class="segmented" role="radiogroup" aria-label={label} data-testid={testid} data-value={value}>
  {#each options as option (option.value)}
    <label>
      <input
        type="radio"
        {name}
        value={option.value}
        checked={option.value === value}
        disabled={disabled || option.disabled}
        data-testid="{testid}.{option.value}"
        onchange={() => choose(option.value)}
      />
      <span>
        {#if option.tone}<i class="dot tone-{option.tone}"></i>{/if}{option.label}
      </span>
    </label>
  {/each}
</div>

<style>
  .segmented {
    flex: none;
    display: inline-flex;
    padding: 2px;
    border-radius: var(--r2);
    background: var(--hover);
  }
  label {
    position: relative;
    flex: auto;
  }
  /* The invisible input covers its label, and receives the clicks and the focus. */
  label input[type='radio']:is(:enabled, :disabled) {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    margin: 0;
    border-radius: 0;
    opacity: 0;
  }
  span {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: 6px;
    height: 24px;
    padding: 0 10px;
    border-radius: var(--r1);
    color: var(--text2);
    font: 500 var(--t-sm) var(--sans);
    white-space: nowrap;
  }
  input:checked + span {
    background: var(--bg1);
    box-shadow: var(--shadow1);
    color: var(--text);
  }
  input:focus-visible + span {
    outline: 2px solid var(--accent);
  }
  input:disabled + span {
    opacity: 0.55;
  }
</style>

<!-- @component A drop-down list for choosing one value. -->
<script lang="ts" generics="Value extends string | number">
  import { Select } from 'bits-ui';
  import Icon from '../components/Icon.svelte';
  import type { Choice } from './choice';

  interface Props {
    value: Value;
    options: readonly Choice<Value>[];
    /** The accessible name. */
    label: string;
    testid: string;
    disabled?: boolean;
    /** Shown if no option has the current value. */
    placeholder?: string;
    /** A CSS width. By default the button fits its text. */
    width?: string;
    onchange?: (value: Value) => void;
  }
  let {
    value = $bindable(),
    options,
    label,
    testid,
    disabled = false,
    placeholder = '',
    width,
    onchange,
  }: Props = $props();

  /** The button's tooltip would cover the first option. */
  let isOpen = $state(false);

  /** bits-ui takes an empty string to mean no selection, so every value gets a prefix. */
  const encode = (raw: Value): string => `=${raw}`;
  const items = $derived(
    options.map((option) => ({ value: encode(option.value), label: option.label, disabled: option.disabled ?? false })),
  );
  const text = $derived(options.find((option) => option.value === value)?.label ?? placeholder);

  function choose(encoded: string): void {
    const option = options.find((candidate) => encode(candidate.value) === encoded);
    if (!option) return;
    value = option.value;
    onchange?.(option.value);
  }
</script>

<Select.Root type="single" {items} {disabled} loop bind:open={isOpen} bind:value={() => encode(value), choose}>
  <Select.Trigger
    class="btn select-button"
    role="combobox"
    aria-label={label}
    title={isOpen ? undefined : text}
    style={width && `width: ${width}`}
    data-testid={testid}
    data-value={value}
  >
    <span class="cut">{text}</span><Icon name="down" />
  </Select.Trigger>
  <Select.Portal>
    <Select.Content
      class="popup menu select-list"
      aria-label={label}
      align="start"
      sideOffset={4}
      collisionPadding={8}
      data-testid="{testid}.options"
    >
      {#each options as option (option.value)}
        <Select.Item
          class="menu-item"
          value={encode(option.value)}
          label={option.label}
          disabled={option.disabled ?? false}
          data-option={option.value}
        >
          <span class="grow cut" title={option.label}>{option.label}</span>
          {#if option.value === value}<Icon name="check" />{/if}
        </Select.Item>
      {/each}
    </Select.Content>
  </Select.Portal>
</Select.Root>

<style>
  :global(.select-button.btn) {
    justify-content: space-between;
    min-width: 0;
    max-width: 100%;
    padding-right: 6px;
  }
  :global(.select-button > svg) {
    color: var(--text3);
  }
  :global(.select-list.menu) {
    z-index: 60;
    min-width: var(--bits-select-anchor-width);
    max-width: min(480px, calc(100vw - 16px));
    max-height: min(400px, var(--bits-select-content-available-height));
  }
</style>

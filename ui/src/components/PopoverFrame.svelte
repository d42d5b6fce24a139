<!-- @component A button that opens a popover for making a change. Hidden in read-only mode. -->
<script lang="ts">
  import { Popover } from 'bits-ui';
  import type { Snippet } from 'svelte';
  import { live } from '../lib/live.svelte';

  interface Props {
    label: string;
    /** The button's tooltip. */
    hint: string | undefined;
    allowed: boolean;
    danger?: boolean;
    /** An additional class for the popover. */
    variant?: string;
    testid: string;
    open: boolean;
    trigger?: HTMLElement | null;
    /** Sets the initial focus when the popover opens. */
    focus: () => void;
    children: Snippet;
  }
  let {
    label,
    hint,
    allowed,
    danger = false,
    variant = '',
    testid,
    open = $bindable(),
    trigger = $bindable(null),
    focus,
    children,
  }: Props = $props();
</script>

{#if !live.readOnly}
  <Popover.Root bind:open>
    <Popover.Trigger
      bind:ref={trigger}
      class="btn {danger ? 'danger' : ''}"
      disabled={!allowed}
      title={hint}
      data-testid={testid}
    >
      {label}
    </Popover.Trigger>
    <Popover.Portal>
      <Popover.Content
        class="popup ask {variant}"
        side="bottom"
        align="start"
        sideOffset={6}
        collisionPadding={8}
        data-testid="{testid}.popover"
        onOpenAutoFocus={(event) => {
          event.preventDefault();
          focus();
        }}
      >
        {@render children()}
      </Popover.Content>
    </Popover.Portal>
  </Popover.Root>
{/if}

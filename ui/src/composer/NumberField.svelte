<!-- @component A whole number within bounds. -->
<script lang="ts">
  import type { ComponentProps } from 'svelte';
  import { composer } from '../lib/composer.svelte';
  import { parseInteger } from '../lib/numbers';
  import ParsedField from './ParsedField.svelte';

  type Shared = Omit<ComponentProps<typeof ParsedField>, 'parse' | 'print' | 'wanted' | 'refused' | 'behind'>;
  let { min, max, ...shared }: Shared & { min: number; max: number } = $props();

  function parse(text: string): number | undefined {
    const parsed = parseInteger(text);
    return parsed !== null && parsed >= min && parsed <= max ? parsed : undefined;
  }
</script>

<ParsedField
  {...shared}
  {parse}
  print={String}
  wanted={() => `expected an integer from ${min} to ${max}`}
  refused={composer.wrong === shared.name}
  inputmode="numeric"
/>

<!-- @component A duration: `500`, `60 s`, `1h`. The parsed value is shown beside it. -->
<script lang="ts">
  import type { ComponentProps } from 'svelte';
  import { expectedDuration, formatDuration, parsedDuration, parseDuration } from '../lib/durations';
  import ParsedField from './ParsedField.svelte';

  type Shared = Omit<ComponentProps<typeof ParsedField>, 'parse' | 'print' | 'wanted' | 'refused' | 'behind'>;
  let shared: Shared = $props();
</script>

<ParsedField
  {...shared}
  parse={(text) => parseDuration(text) ?? undefined}
  print={formatDuration}
  wanted={expectedDuration}
>
  {#snippet behind(wrong, text)}
    <span class={['sub num cut', { bad: wrong }]}>
      {#if wrong}Invalid{:else}{parsedDuration(text)}{/if}
    </span>
  {/snippet}
</ParsedField>

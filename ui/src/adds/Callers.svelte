<!-- @component The lines of code that made an add, as one entry of a list of facts. A click copies a location. -->
<script lang="ts">
  import type { Caller } from '../bindings/Caller';
  import { copyText } from '../lib/actions';
  import { visible } from '../lib/format';

  let { label, callers, testid }: { label: string; callers: Caller[] | undefined; testid: string } = $props();
</script>

{#if callers}
  <dt>{label}</dt>
  <dd data-testid={testid}>
    {#each callers as { file, line }, index (index)}
      {const location = $derived(visible(`${file}:${line}`))}
      <button class="link" type="button" title="Copy the location" onclick={() => copyText(location, 'the location')}>
        {#if index > 0}<span class="t2">from</span>{/if} <code>{location}</code>
      </button>
    {/each}
  </dd>
{/if}

<style>
  button {
    display: block;
    padding-bottom: 4px;
    text-align: left;
    overflow-wrap: anywhere;
  }
</style>

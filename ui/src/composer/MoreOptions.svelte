<!-- @component The less common options of an add. They start out expanded if the draft has any of them. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import OptionInput from './OptionInput.svelte';
  import { OPTION_GROUPS } from './optionFields';
  import type { AddOption } from './options';

  let { shows, preset }: { shows: (option: AddOption) => boolean; preset: AddOption[] } = $props();

  const groups = $derived(
    OPTION_GROUPS.map(({ title, fields }) => ({ title, fields: fields.filter(({ option }) => shows(option)) })).filter(
      ({ fields }) => fields.length > 0,
    ),
  );
  let open = $state(untrack(() => groups.some(({ fields }) => fields.some(({ option }) => preset.includes(option)))));
  let details = $state<HTMLElement>();

  /** Scrolls the options into view once they are expanded. In a low window they would open behind the prediction. */
  function reveal(): void {
    if (!open) requestAnimationFrame(() => details?.scrollIntoView({ block: 'start' }));
  }
</script>

{#if groups.length > 0}
  <details bind:open bind:this={details}>
    <summary class="hstack t2 medium" data-testid="composer.more" onclick={reveal}>
      <Icon name={open ? 'down' : 'right'} />More options
    </summary>
    {#each groups as { title, fields } (title)}
      <fieldset>
        <legend class="sub">{title}</legend>
        <div class="inputs">
          {#each fields.filter(({ kind }) => kind !== 'flag') as field (field.option)}<OptionInput {field} />{/each}
        </div>
        <div class="flags">
          {#each fields.filter(({ kind }) => kind === 'flag') as field (field.option)}<OptionInput {field} />{/each}
        </div>
      </fieldset>
    {/each}
  </details>
{/if}

<style>
  summary {
    gap: var(--s1);
    width: fit-content;
    min-height: 24px;
    padding-right: var(--s1);
    list-style: none;
    cursor: pointer;
  }
  summary::-webkit-details-marker {
    display: none;
  }
  fieldset {
    min-width: 0;
    margin: var(--s2) 0 0;
    padding: var(--s1) 0 0;
    border: 0;
    border-top: 1px solid var(--line);
  }
  legend {
    padding: 0 var(--s2) 0 0;
  }
  .inputs {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: var(--s2);
    margin-bottom: 6px;
  }
  .flags {
    display: grid;
    grid-template-columns: 1fr 1fr;
  }
</style>

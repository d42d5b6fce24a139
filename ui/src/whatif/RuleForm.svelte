<!-- @component The rule that is tried: what makes two adds the same, for how long, and what a repeat does. Each press asks anew. -->
<script lang="ts">
  import type { RuleOptions } from '../bindings/RuleOptions';
  import type { WhatIfField } from '../bindings/WhatIfField';
  import { count, plural, visible } from '../lib/format';
  import { chosenParts, PARTS_MAX, REPEATS, repeatOf, withPart, withRepeat, withTtl } from './rule';
  import TtlField from './TtlField.svelte';

  interface Props {
    rule: RuleOptions;
    parts: WhatIfField[];
    /** Whether the TTL field has text that is not a duration. */
    ttlInvalid: boolean;
    onchange: (rule: RuleOptions) => void;
  }
  let { rule, parts, ttlInvalid = $bindable(), onchange }: Props = $props();

  const chosen = $derived(chosenParts(rule, parts));
  const values = (part: WhatIfField) => (part.alwaysAnother ? 'always unique' : plural(part.values, 'distinct value'));
</script>

<form class="rule" aria-label="Rule" onsubmit={(event) => event.preventDefault()}>
  <fieldset>
    <legend>Detect duplicates by</legend>
    <label class="option">
      <input
        type="radio"
        name="same"
        checked={rule.same === null}
        data-testid="whatif.all"
        onchange={() => onchange({ ...rule, same: null })}
      />
      Job name and entire payload
    </label>
    {#if parts.length > 0}
      <label class="option">
        <input
          type="radio"
          name="same"
          checked={rule.same !== null}
          data-testid="whatif.parts"
          onchange={() =>
            onchange({
              ...rule,
              same: chosen.length > 0 ? chosen : parts.slice(0, PARTS_MAX).map((part) => part.name),
            })}
        />
        Job name and selected fields
      </label>
      <ul class={{ off: rule.same === null }}>
        {#each parts as part (part.name)}
          <li>
            <label title={visible(part.name)}>
              <input
                type="checkbox"
                checked={chosen.includes(part.name)}
                data-testid="whatif.part"
                data-part={part.name}
                onchange={(event) => {
                  const next = withPart(rule, parts, part.name, event.currentTarget.checked);
                  // The last part stays: without any, no two adds could be told apart.
                  if (next === rule) event.currentTarget.checked = !event.currentTarget.checked;
                  else onchange(next);
                }}
              />
              <code class="cut">{visible(part.name)}</code>
              <span class="sub num" title="Distinct values: {count(part.values)}">{values(part)}</span>
            </label>
          </li>
        {/each}
      </ul>
    {/if}
  </fieldset>
  <fieldset>
    <legend>TTL</legend>
    <TtlField value={rule.ttlMs} bind:invalid={ttlInvalid} onchange={(ttlMs) => onchange(withTtl(rule, ttlMs))} />
  </fieldset>
  <fieldset>
    <legend>When a duplicate arrives</legend>
    {#each REPEATS as { id, label, data } (id)}
      {const off = $derived(id === 'extend' && rule.ttlMs === null)}
      <label class={['option', { off }]} title={off ? 'Choose a TTL first.' : undefined}>
        <input
          type="radio"
          name="repeat"
          checked={repeatOf(rule) === id}
          disabled={off}
          data-testid="whatif.repeat"
          data-repeat={id}
          onchange={() => onchange(withRepeat(rule, id))}
        />
        <span>{label}<br /><span class="sub">{data}</span></span>
      </label>
    {/each}
  </fieldset>
</form>

<style>
  .rule {
    padding: 0 var(--s4) var(--s4);
    border-right: 1px solid var(--line);
    background: var(--bg2);
    overflow: auto;
  }
  fieldset {
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    padding: var(--s3) 0 var(--s1);
    font-weight: 600;
  }
  .option {
    display: flex;
    align-items: flex-start;
    gap: 3px;
    margin-left: -5px;
    padding: 2px 0;
    cursor: pointer;
  }
  .option input {
    margin: 3px 5px;
  }
  ul {
    margin: 4px 0 0 19px;
    padding: 3px;
    border: 1px solid var(--line);
    border-radius: var(--r2);
    background: var(--bg1);
  }
  li label {
    display: grid;
    grid-template-columns: 24px minmax(0, 1fr) auto;
    align-items: center;
    min-height: 24px;
    padding-right: 6px;
    border-radius: 5px;
    cursor: pointer;
  }
  li label:hover {
    background: var(--hover);
  }
  .off code,
  .off > span {
    color: var(--text3);
  }
</style>

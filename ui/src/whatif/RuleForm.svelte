<!-- @component The rule that is tried: what makes two adds the same, for how long, and what a repeat does. Each press asks anew. -->
<script lang="ts">
  import type { RuleOptions } from '../bindings/RuleOptions';
  import type { WhatIfField } from '../bindings/WhatIfField';
  import { count, plural, span, visible } from '../lib/format';
  import { chosenParts, PARTS_MAX, REPEATS, repeatOf, withPart, withRepeat, withTtl } from './rule';

  interface Props {
    rule: RuleOptions;
    parts: WhatIfField[];
    onchange: (rule: RuleOptions) => void;
  }
  let { rule, parts, onchange }: Props = $props();

  const TIMES = [30_000, 600_000, 3_600_000];
  const chosen = $derived(chosenParts(rule, parts));
  const times = $derived(
    rule.ttlMs === null || TIMES.includes(rule.ttlMs) ? TIMES : [...TIMES, rule.ttlMs].sort((a, b) => a - b),
  );
  const values = (part: WhatIfField) => (part.alwaysAnother ? 'always unique' : plural(part.values, 'value'));
</script>

<form class="rule" aria-label="Rule" onsubmit={(event) => event.preventDefault()}>
  <fieldset>
    <legend>Treat two adds as duplicates when</legend>
    <label class="option">
      <input
        type="radio"
        name="same"
        checked={rule.same === null}
        data-testid="whatif.all"
        onchange={() => onchange({ ...rule, same: null })}
      />
      their entire payloads match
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
        these payload fields match
      </label>
      <ul class:off={rule.same === null}>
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
              <span class="t3 num" title="Distinct values: {count(part.values)}">{values(part)}</span>
            </label>
          </li>
        {/each}
      </ul>
    {/if}
  </fieldset>
  <fieldset>
    <legend>Deduplication window</legend>
    <div class="times">
      {#each [...times, null] as time (time)}
        <label class:on={rule.ttlMs === time}>
          <input
            class="sr"
            type="radio"
            name="ttl"
            checked={rule.ttlMs === time}
            data-testid="whatif.ttl"
            data-ttl={time ?? 'end'}
            onchange={() => onchange(withTtl(rule, time))}
          />
          {time === null ? 'no TTL' : span(time)}
        </label>
      {/each}
    </div>
  </fieldset>
  <fieldset>
    <legend>On a duplicate</legend>
    {#each REPEATS as { id, label, data } (id)}
      {@const off = id === 'extend' && rule.ttlMs === null}
      <label class="option" class:off title={off ? 'Choose a TTL first.' : undefined}>
        <input
          type="radio"
          name="repeat"
          checked={repeatOf(rule) === id}
          disabled={off}
          data-testid="whatif.repeat"
          data-repeat={id}
          onchange={() => onchange(withRepeat(rule, id))}
        />
        <span>{label}<br /><span class="t3">{data}</span></span>
      </label>
    {/each}
  </fieldset>
</form>

<style>
  .rule {
    padding: 4px 14px 14px;
    border-right: 1px solid var(--line);
    background: var(--bg1);
    overflow: auto;
  }
  fieldset {
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    padding: 12px 0 4px;
    font-size: 11px;
    line-height: 14px;
    font-weight: 600;
    color: var(--text3);
  }
  .option {
    display: flex;
    align-items: flex-start;
    gap: 3px;
    margin-left: -5px;
    padding: 3px 0;
    cursor: pointer;
  }
  .option input {
    flex: none;
    margin: 2px 5px;
  }
  input {
    accent-color: var(--accent);
  }
  ul {
    margin: 4px 0 0 19px;
    padding: 3px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  li label {
    display: grid;
    grid-template-columns: 24px minmax(0, 1fr) auto;
    align-items: center;
    min-height: 26px;
    padding-right: 6px;
    border-radius: 5px;
    cursor: pointer;
  }
  li label:hover {
    background: var(--bg2);
  }
  .off code,
  .off > span {
    color: var(--text3);
  }
  .times {
    display: inline-flex;
    flex-wrap: wrap;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    overflow: hidden;
  }
  .times label {
    min-height: 26px;
    padding: 4px 9px;
    border-left: 1px solid var(--line);
    color: var(--text2);
    white-space: nowrap;
    cursor: pointer;
  }
  .times label:first-child {
    border-left: 0;
  }
  .times .on {
    background: var(--sel);
    color: var(--text);
    font-weight: 600;
  }
  .times label:focus-within {
    outline: 2px solid var(--accent);
    outline-offset: -2px;
  }
  @container (max-width: 900px) {
    ul {
      margin-left: 0;
    }
    .times label {
      padding: 4px 6px;
    }
  }
</style>

<!-- @component The rules that queues have, each in a line with what it did today, and the ways to change or stop it. -->
<script lang="ts">
  import type { QueueRow } from '../bindings/QueueRow';
  import type { ActiveRule } from '../bindings/ActiveRule';
  import type { WhatIfQueue } from '../bindings/WhatIfQueue';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { perform } from '../lib/actions';
  import { count, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';

  interface Props {
    queues: QueueRow[];
    /** What the log knows of them. */
    logged: WhatIfQueue[];
    onchange: (queue: string, rule: ActiveRule) => void;
  }
  let { queues, logged, onchange }: Props = $props();

  /** What the rule did, as far as the log goes back. */
  function did(name: string, { mark }: ActiveRule): string {
    const queue = logged.find((one) => one.name === name);
    if (!queue || queue.byRule === 0) return '';
    const done = mark ? 'would have deduplicated' : 'deduplicated';
    return ` The rule ${done} ${count(queue.byRule)} of the last ${plural(queue.adds, 'add')}.`;
  }
</script>

{#each queues as { name, rule } (name)}
  {#if rule}
    <div class="in-force" data-testid="whatif.rule" data-queue={name} data-mark={rule.mark}>
      <Icon name={rule.mark ? 'info' : 'check'} />
      <span><Sentence text="{rule.text}{did(name, rule)}" /></span>
      <span class="acts">
        {#if rule.mark && !live.readOnly}
          <button
            class="link"
            type="button"
            data-testid="whatif.rule.absorb"
            onclick={() => perform({ type: 'useRule', queue: name, rule: rule.rule, mark: false })}>Enforce rule</button
          >
        {/if}
        <button class="link" type="button" data-testid="whatif.rule.change" onclick={() => onchange(name, rule)}
          >Edit</button
        >
        {#if !live.readOnly}
          <button
            class="link"
            type="button"
            data-testid="whatif.rule.stop"
            onclick={() => perform({ type: 'useRule', queue: name, rule: null, mark: false })}>Remove</button
          >
        {/if}
      </span>
    </div>
  {/if}
{/each}

<style>
  .in-force {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 28px;
    padding: 4px 12px;
    border-bottom: 1px solid var(--line);
    background: var(--bg1);
    color: var(--text2);
  }
  .acts {
    display: flex;
    flex: none;
    gap: 12px;
    margin-left: auto;
  }
  .link {
    min-height: 24px;
  }
</style>

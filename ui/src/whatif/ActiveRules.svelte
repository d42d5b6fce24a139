<!-- @component The rules that are applied to queues, with their effect so far and the buttons that change them. -->
<script lang="ts">
  import type { QueueRow } from '../bindings/QueueRow';
  import type { RuleOptions } from '../bindings/RuleOptions';
  import type { SetRule } from '../bindings/SetRule';
  import type { WhatIfQueue } from '../bindings/WhatIfQueue';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { count, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import RuleDialog from './RuleDialog.svelte';

  interface Props {
    /** The queues that have a rule. */
    queues: QueueRow[];
    /** The add log's counts for each queue. */
    logged: WhatIfQueue[];
    onedit: (queue: string, rule: RuleOptions) => void;
  }
  let { queues, logged, onedit }: Props = $props();

  let isOpen = $state(false);
  let pending = $state.raw<{ change: SetRule; text: string } | null>(null);

  /** Opens the dialog that enforces `rule`, or removes the queue's rule if that is null. */
  function preview(queue: string, rule: RuleOptions | null, text: string): void {
    pending = { change: { queue, rule, mark: false }, text };
    isOpen = true;
  }

  function effect(name: string, isDryRun: boolean): string {
    const queue = logged.find((candidate) => candidate.name === name);
    if (!queue || queue.byRule === 0) return '';
    const verb = isDryRun ? 'Would have deduplicated' : 'Deduplicated';
    return `${verb} ${count(queue.byRule)} of the last ${plural(queue.adds, 'add')}.`;
  }
</script>

<h2 class="group-head">
  Active rules <span class="sub num">{queues.length > 0 ? count(queues.length) : 'None'}</span>
</h2>
{#if queues.length > 0}
  <ul class="ruled">
    {#each queues as { name, rule } (name)}
      {#if rule}
        <li class="hstack" data-testid="whatif.rule" data-queue={name} data-mark={rule.mark}>
          <span class="status">
            <span class="badge tone-{rule.mark ? 'accent' : 'ok'}">
              <Icon name={rule.mark ? 'eye' : 'check'} size={13} />{rule.mark ? 'Dry run' : 'Enforced'}
            </span>
          </span>
          <div class="grow">
            <p><Sentence text={rule.text} /></p>
            <p class="sub num">{effect(name, rule.mark)}</p>
          </div>
          {#if rule.mark && !live.readOnly}
            <button
              class="btn small"
              type="button"
              data-testid="whatif.rule.absorb"
              onclick={() => preview(name, rule.rule, rule.text)}
            >
              Enforce rule…
            </button>
          {/if}
          <button
            class="btn small ghost"
            type="button"
            data-testid="whatif.rule.change"
            onclick={() => onedit(name, rule.rule)}
          >
            Edit
          </button>
          {#if !live.readOnly}
            <button
              class="btn small ghost"
              type="button"
              data-testid="whatif.rule.stop"
              onclick={() => preview(name, null, rule.text)}
            >
              Remove…
            </button>
          {/if}
        </li>
      {/if}
    {/each}
  </ul>
{/if}
{#if pending}
  <RuleDialog bind:open={isOpen} change={pending.change}>
    <p><Sentence text={pending.text} /></p>
    <p class="gap">
      {pending.change.rule
        ? 'Duplicates will no longer create extra jobs.'
        : 'Without the rule, each of these adds creates a job.'} Existing jobs are kept.
    </p>
  </RuleDialog>
{/if}

<style>
  h2,
  ul {
    flex: none;
  }
  h2 .sub {
    font-weight: 400;
  }
  ul {
    max-height: 30%;
    overflow: auto;
  }
  li {
    min-height: 44px;
    padding: 6px var(--s3) 6px var(--s4);
    overflow-wrap: anywhere;
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  .status {
    flex: none;
    display: flex;
    width: 88px;
  }
</style>

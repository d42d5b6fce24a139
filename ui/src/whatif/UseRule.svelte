<!-- @component The question before a rule is used: for whom it holds, and whether it only marks at first. -->
<script lang="ts">
  import type { RuleOptions } from '../bindings/RuleOptions';
  import Sentence from '../components/Sentence.svelte';
  import { visible } from '../lib/format';
  import RuleDialog from './RuleDialog.svelte';

  interface Props {
    open: boolean;
    queue: string;
    rule: RuleOptions;
    /** The rule in words. */
    text: string;
    /** Whose adds it is for, as far as the log knows. */
    programs: string[];
  }
  let { open = $bindable(), queue, rule, text, programs }: Props = $props();

  let mark = $state(true);
  const CHOICES = [
    {
      mark: true,
      label: 'Dry run',
      then: 'Every add still creates a job. The Adds screen shows which adds the rule would have deduplicated.',
    },
    {
      mark: false,
      label: 'Enforce',
      then: 'Duplicates do not create extra jobs. Existing jobs are not affected. You can remove the rule at any time.',
    },
  ];

  $effect(() => {
    if (open) mark = true;
  });
</script>

<RuleDialog bind:open change={{ queue, rule, mark }}>
  <p class="rule"><Sentence {text} /></p>
  <p>
    The rule applies only to adds that have no key or job ID{#if programs.length > 0}. Affected clients:
      {#each programs as program, i (program)}{i === 0 ? '' : i === programs.length - 1 ? ' and ' : ', '}<b>
          {visible(program)}
        </b>{/each}{/if}. You do not need to change your producers. A deduplicated add returns the existing job's ID, as
    if the producer had set a key.
  </p>
  {#each CHOICES as choice (choice.mark)}
    <label>
      <input
        type="radio"
        name="mark"
        checked={mark === choice.mark}
        data-testid="whatif.use.{choice.mark ? 'mark' : 'absorb'}"
        onchange={() => (mark = choice.mark)}
      />
      <span><b>{choice.label}</b><br />{choice.then}</span>
    </label>
  {/each}
</RuleDialog>

<style>
  .rule,
  b {
    color: var(--text);
  }
  p {
    margin-bottom: var(--s2);
  }
  label {
    display: flex;
    align-items: flex-start;
    padding: 3px 0;
    cursor: pointer;
  }
  input {
    margin: 3px 8px 3px 0;
  }
</style>

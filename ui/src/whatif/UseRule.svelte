<!-- @component The question before a rule is used: for whom it holds, and whether it only marks at first. -->
<script lang="ts">
  import type { RuleAsked } from '../bindings/RuleAsked';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { visible } from '../lib/format';

  interface Props {
    open: boolean;
    queue: string;
    rule: RuleAsked;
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
      label: 'Only mark for now',
      then: 'Every add still makes a job. Adds shows which ones the rule would have absorbed.',
    },
    {
      mark: false,
      label: 'Absorb from now on',
      then: 'Stop it at any time under What if. Jobs that exist stay.',
    },
  ];

  $effect(() => {
    if (open) mark = true;
  });
</script>

<ConfirmDialog
  bind:open
  title="A rule for {visible(queue)}"
  verb={mark ? 'Mark for now' : 'Absorb from now on'}
  danger={false}
  testid="whatif.use.dialog"
  run={(send) => send({ type: 'useRule', queue, rule, mark })}
>
  <p class="rule"><Sentence {text} /></p>
  <p>
    It holds for adds that bring no key and no job ID of their own{#if programs.length > 0}: now those of
      {#each programs as program, i (program)}{i === 0 ? '' : i === programs.length - 1 ? ' and ' : ', '}<b
          >{visible(program)}</b
        >{/each}{/if}. These programs stay as they are. For a repeat they get the id of the first job, as if they had
    asked for it.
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
</ConfirmDialog>

<style>
  p {
    margin-bottom: 8px;
  }
  .rule,
  b {
    color: var(--text);
  }
  label {
    display: flex;
    align-items: flex-start;
    padding: 3px 0;
    cursor: pointer;
  }
  input {
    flex: none;
    margin: 2px 8px 2px 2px;
    accent-color: var(--accent);
  }
</style>

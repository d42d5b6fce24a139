<!-- @component A field whose text means a number. A text that means none is a problem of the draft and keeps the last value. -->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte';
  import type { HTMLInputAttributes } from 'svelte/elements';
  import { composer } from '../lib/composer.svelte';
  import Field from './Field.svelte';

  interface Props {
    label: string;
    /** Name on the wire; also names the problem. */
    name: string;
    value: number | null;
    /** Undefined for a text that means nothing; never asked about an empty one. */
    parse: (text: string) => number | undefined;
    print: (value: number) => string;
    /** Explains what the field needs instead of a rejected text. */
    wanted: (text: string) => string;
    /** Marks the field although its text means something. */
    refused?: boolean;
    placeholder?: string;
    hint?: string;
    /** In pixels. A field with a width has its label beside it. */
    width?: number;
    inputmode?: HTMLInputAttributes['inputmode'];
    onchange: (value: number | null) => void;
    /** Stands behind the field; receives whether the text is rejected, and the text. */
    behind?: Snippet<[boolean, string]>;
  }
  let {
    label,
    name,
    value,
    parse,
    print,
    wanted,
    refused = false,
    placeholder = '',
    hint = '',
    width,
    inputmode,
    onchange,
    behind,
  }: Props = $props();

  const id = $props.id();
  let text = $state('');
  const problem = $derived(composer.problems[name]);
  const wrong = $derived(problem !== undefined || refused);

  const meaning = (from: string) => (from.trim() === '' ? null : parse(from));

  // What is typed stays as typed while it means the value.
  $effect.pre(() => {
    if (!problem && meaning(text) !== value) text = value === null ? '' : print(value);
  });

  // The rejected text is gone with the field, so its problem must go too.
  $effect(() => {
    const [problems, field] = untrack(() => [composer.problems, name] as const);
    return () => delete problems[field];
  });

  function typed(next: string) {
    text = next;
    const meant = meaning(next);
    if (meant === undefined) {
      composer.problems[name] = `${label}: ${wanted(next)}`;
      return;
    }
    delete composer.problems[name];
    onchange(meant);
  }
</script>

<Field {label} {id} {hint} inline={width !== undefined}>
  {#snippet note()}{@render behind?.(problem !== undefined, text)}{/snippet}
  <input
    {id}
    class="field num"
    autocomplete="off"
    {inputmode}
    style:width={width && `${width}px`}
    {placeholder}
    value={text}
    aria-invalid={wrong ? true : undefined}
    title={problem}
    data-testid="composer.{name}"
    oninput={(event) => typed(event.currentTarget.value)}
  />
</Field>

<!-- @component A JSON text to be edited. The editor is loaded when it is first needed; until then the text is there to read. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { Editor } from '../lib/jsonEditor';

  interface Props {
    value: string;
    label: string;
    testid: string;
    readOnly?: boolean;
    /** Whether it takes the height that is there, instead of its own. */
    fills?: boolean;
  }
  let { value = $bindable(), label, testid, readOnly = false, fills = false }: Props = $props();

  let place = $state<HTMLElement>();
  let editor = $state.raw<Editor | null>(null);
  let failed = $state<string | null>(null);
  /** What the editor holds: a change of `value` to anything else came from outside. */
  let held = '';

  $effect(() => {
    const parent = place;
    if (!parent) return;
    let mine: Editor | null = null;
    let gone = false;
    untrack(() => {
      held = value;
    });
    import('../lib/jsonEditor').then(
      ({ createEditor }) => {
        if (gone) return;
        const onchange = (text: string) => {
          held = text;
          value = text;
        };
        mine = createEditor({ parent, text: held, label, readOnly, onchange });
        editor = mine;
      },
      (reason: unknown) => (failed = String(reason)),
    );
    return () => {
      gone = true;
      mine?.destroy();
      editor = null;
    };
  });

  /** From outside the editor's own tree nobody can see that a text is being typed. */
  function keep(event: KeyboardEvent) {
    if (!event.ctrlKey && !event.metaKey && event.key !== 'Escape') event.stopPropagation();
  }

  $effect(() => {
    if (!editor || value === held) return;
    held = value;
    editor.set(value);
  });
</script>

<!-- svelte-ignore a11y_no_static_element_interactions (it only keeps what is typed from acting as a shortcut) -->
<div class={['editor', { fills }]} data-testid={testid} onkeydown={keep}>
  <div class={['place', { off: !editor }]} bind:this={place}></div>
  {#if failed}
    <textarea class="field mono" aria-label={label} readonly={readOnly} bind:value></textarea>
  {:else if !editor}<pre class="t2">{value.slice(0, 4000)}</pre>{/if}
</div>

<style>
  .editor {
    height: 280px;
    overflow: hidden;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg1);
  }
  .editor.fills {
    flex: 1;
    height: auto;
    min-height: 0;
  }
  .editor:focus-within {
    outline: 2px solid var(--accent);
    outline-offset: -1px;
  }
  .place {
    height: 100%;
  }
  .place.off {
    display: none;
  }
  pre {
    padding: 4px 8px;
  }
  textarea {
    width: 100%;
    height: 100%;
    border: 0;
    resize: none;
  }
</style>

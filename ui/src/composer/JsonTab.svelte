<!-- @component The add as the command that goes over the wire, to be changed as text. What can be read goes into the draft. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { commandText } from '../code/code';
  import { composer } from '../lib/composer.svelte';
  import { ask } from '../lib/live.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';

  const PAUSE_MS = 200;
  const NAME = 'json';

  let text = $state(untrack(() => commandText($state.snapshot(composer.draft))));
  let ignored = $state<string[]>([]);
  let timer: ReturnType<typeof setTimeout> | undefined;

  function typed(next: string) {
    text = next;
    clearTimeout(timer);
    timer = setTimeout(() => void read(next), PAUSE_MS);
  }

  async function read(from: string) {
    try {
      const found = await ask({ type: 'readAdd', text: from, origin: composer.draft.origin });
      if (from !== text) return;
      ignored = found.ignored;
      if (found.add) {
        composer.draft = found.add;
        delete composer.problems[NAME];
      } else composer.problems[NAME] = found.error ?? 'This JSON is not a valid add.';
    } catch (reason) {
      composer.problems[NAME] = reason instanceof Error ? reason.message : String(reason);
    }
  }

  $effect(() => () => {
    clearTimeout(timer);
    // What could not be read is left behind; the form shows the last draft that could.
    delete composer.problems[NAME];
  });
</script>

{#if composer.draft.dataText === null}
  <p class="t2">
    The payload of add #{composer.draft.origin} is not shown here. It is sent unchanged unless you edit it on the Form tab.
  </p>
{/if}
<JsonEditor bind:value={() => text, typed} label="Command JSON" testid="composer.json" />
{#if ignored.length > 0}
  <p class="warn" data-testid="composer.ignored">Unknown options ignored: {ignored.join(', ')}</p>
{/if}

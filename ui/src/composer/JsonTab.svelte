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
  let isMounted = true;

  function typed(next: string) {
    text = next;
    composer.parsed = read(next);
  }

  async function read(from: string) {
    const { edition } = composer;
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    if (from !== text) return;
    const found = await ask({ type: 'readAdd', text: from, origin: composer.draft.origin }).catch((reason: Error) => ({
      add: null,
      ignored: [],
      error: reason.message,
    }));
    if (from !== text || edition !== composer.edition) return;
    ignored = found.ignored;
    if (found.add) {
      composer.draft = found.add;
      delete composer.problems[NAME];
      // Another tab is already showing the previous draft.
      if (!isMounted) composer.renew();
    } else if (isMounted) composer.problems[NAME] = found.error ?? 'This JSON is not a valid add.';
  }

  $effect(() => () => {
    isMounted = false;
    // What could not be read is left behind; the form shows the last draft that could.
    delete composer.problems[NAME];
  });
</script>

{#if composer.draft.dataText === null}
  <p class="t2">The original payload is not shown here. It is sent unchanged unless you edit it on the Form tab.</p>
{/if}
<JsonEditor bind:value={() => text, typed} label="Command JSON" testid="composer.json" />
{#if ignored.length > 0}
  <p class="warn" data-testid="composer.ignored">Unknown options ignored: {ignored.join(', ')}</p>
{/if}

<!-- @component Edits the add as JSON: an Onceover command, or else the arguments of `queue.add`. Valid text updates the draft. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { commandText } from '../code/code';
  import { composer } from '../lib/composer.svelte';
  import { ask } from '../lib/live.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import { connectedSystem } from '../lib/system';
  import { jobText, parseJob } from './jobJson';

  const PAUSE_MS = 200;
  const NAME = 'json';

  const isCommand = untrack(() => (connectedSystem(composer.draft.queue) ?? 'onceover') === 'onceover');
  let text = $state(untrack(() => (isCommand ? commandText : jobText)($state.snapshot(composer.draft))));
  let ignored = $state<string[]>([]);
  let isMounted = true;

  function typed(next: string) {
    text = next;
    composer.parsed = read(next);
  }

  async function parse(from: string) {
    if (isCommand) return ask({ type: 'readAdd', text: from, origin: composer.draft.origin });
    return { add: parseJob(from, composer.draft), ignored: [], error: null };
  }

  async function read(from: string) {
    const { edition } = composer;
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    if (from !== text) return;
    const found = await parse(from).catch((reason: Error) => ({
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
<JsonEditor bind:value={() => text, typed} label={isCommand ? 'Command JSON' : 'Job JSON'} testid="composer.json" />
{#if composer.isReplay && !isCommand}<p class="sub">Any other options of the original add are kept.</p>{/if}
{#if ignored.length > 0}
  <p class="warn" data-testid="composer.ignored">Unknown options ignored: {ignored.join(', ')}</p>
{/if}

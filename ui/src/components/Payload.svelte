<!-- @component A payload as the broker rendered it. Long ones scroll in their own box; what was cut is said, and can be had
  whole: loaded into an editor that draws only what is visible, copied, saved. Of a large value on a remote server only the
  size is known until the user loads it. -->
<script lang="ts">
  import type { Text } from '../bindings/Text';
  import Highlighted from '../controls/Highlighted.svelte';
  import { copyLoadingText } from '../lib/actions';
  import { saveFile } from '../lib/export';
  import { bytes } from '../lib/format';
  import CopyButton from './CopyButton.svelte';
  import Icon from './Icon.svelte';
  import JsonEditor from './JsonEditor.svelte';

  interface Props {
    text: Text;
    what: string;
    testid?: string;
    /** The payload from end to end: as plain JSON to be taken along, or as it is shown. */
    whole?: ((plain: boolean) => Promise<Text>) | undefined;
    /** Name of a file it is saved to. */
    file?: string;
  }
  let { text, what, testid, whole, file = 'payload.json' }: Props = $props();

  let loaded = $state.raw<{ of: Text; text: string } | null>(null);
  let busy = $state(false);
  /** What was loaded belongs to the payload that is shown, not to the one before. */
  const all = $derived(loaded?.of.bytes === text.bytes && loaded.of.text === text.text ? loaded.text : null);
  const notLoaded = $derived(!text.complete && text.text === '');
  const size = $derived.by(() => {
    if (!notLoaded) return bytes(text.bytes);
    if (all !== null) return bytes(new Blob([all]).size);
    return text.bytes === 0 ? 'size unknown' : bytes(text.bytes);
  });
  /** Why the last attempt to load it failed, for example because the server is low on memory. */
  let error = $state<string | null>(null);

  async function get(plain: boolean): Promise<string | null> {
    busy = true;
    error = null;
    try {
      return (await whole!(plain)).text;
    } catch (reason) {
      // What is gone can still be taken along as it stands here.
      if (plain && text.complete) return text.text;
      error = reason instanceof Error ? reason.message : String(reason);
      return null;
    } finally {
      busy = false;
    }
  }

  async function load() {
    const got = await get(false);
    if (got !== null) loaded = { of: text, text: got };
  }

  async function save() {
    const got = await get(true);
    if (got !== null) await saveFile(file, [got], 'application/json');
  }
</script>

<div class="payload">
  <div class="meta t3">
    <span class="num">{size}</span>
    {#if !text.complete && all === null}
      <span class="warn">{notLoaded ? 'not loaded' : 'truncated'}</span>
      {#if whole}
        <button class="link" type="button" disabled={busy} data-testid="{testid}.all" onclick={() => void load()}>
          {busy ? 'Loading…' : notLoaded ? `Load ${what}` : `Load all ${bytes(text.bytes)}`}
        </button>
        <button class="link" type="button" disabled={busy} data-testid="{testid}.save" onclick={() => void save()}>
          Save…
        </button>
      {/if}
    {/if}
    <span class="copy">
      {#if !whole}
        {#if !notLoaded}<CopyButton text={text.text} {what} />{/if}
      {:else}
        <button
          class="btn bare"
          type="button"
          title="Copy {what}"
          aria-label="Copy {what}"
          disabled={busy}
          data-testid="{testid}.copy"
          onclick={() => void copyLoadingText(get(true), what)}
        >
          <Icon name="copy" />
        </button>
      {/if}
    </span>
  </div>
  {#if error}<p class="message bad" role="alert" data-testid="{testid}.error">{error}</p>{/if}
  {#if all !== null}
    <JsonEditor bind:value={() => all ?? '', () => {}} label={what} testid="{testid}.whole" readOnly />
  {:else if notLoaded}
    {#if !error}
      <p class="message t2" data-testid="{testid}.notLoaded">
        {whole
          ? 'Large values are loaded only on request, to protect the server.'
          : 'This value was too large to store.'}
      </p>
    {/if}
  {:else}
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
    <pre tabindex="0" data-testid={testid}><Highlighted text={text.text} /></pre>
  {/if}
</div>

<style>
  .payload {
    border: 1px solid var(--line);
    border-radius: var(--r3);
    background: var(--bg1);
  }
  .meta {
    display: flex;
    align-items: center;
    gap: 10px;
    padding: 0 var(--s1) 0 var(--s3);
    border-bottom: 1px solid var(--line);
    font-size: 12px;
  }
  .copy {
    margin-left: auto;
  }
  .message {
    padding: var(--s2) var(--s3);
  }
  pre {
    max-height: 320px;
    overflow: auto;
    padding: var(--s2) var(--s3);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    line-height: 19px;
    tab-size: 2;
  }
</style>

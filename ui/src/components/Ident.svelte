<!-- @component A key or an id in mono, whole on hover. Its end is always there, since ids of one kind differ in that. In a cell it takes
  the room there is, and only its beginning gives way. In running text it has at most `max` letters. Text of users: never markup. -->
<script lang="ts">
  import { ending, middle, shortId, visible } from '../lib/format';
  import { plainId } from '../lib/route.svelte';
  import { cutToWidth, monoWidth } from '../lib/textWidth';

  interface Props {
    text: string;
    max?: number;
    /** The available width in px, if known. Cutting the text to it is cheaper than a container query. */
    room?: number;
    id?: boolean;
    strong?: boolean;
  }
  let { text, max, room, id = false, strong = false }: Props = $props();

  const own = $derived(id ? plainId(text) : text);
  const shown = $derived(id ? shortId(own) : visible(own));
  const end = $derived(ending(shown));
</script>

{#if room !== undefined}
  <code class={['cell', { strong }]} dir="auto" title={visible(own)} data-testid="ident">
    {monoWidth(shown) <= room ? shown : cutToWidth(shown, end.at, room)}
  </code>
{:else if max !== undefined}
  <code class={['flows', { strong }]} title={visible(own)} data-testid="ident">{middle(shown, max)}</code>
{:else}
  <span class="room">
    <code class={{ strong }} dir="auto" title={visible(own)} data-testid="ident" style:--n={end.width}>
      <span class="head">{shown.slice(0, end.at)}</span>{shown.slice(end.at)}
    </code>
  </span>
{/if}

<style>
  .strong {
    font-weight: 500;
  }
  .cell {
    white-space: pre;
  }
  .flows {
    overflow-wrap: anywhere;
  }
  .room {
    display: block;
    flex: 1 1 0;
    min-width: 0;
    container-type: inline-size;
  }
  .room code {
    display: block;
    text-align: left;
    white-space: pre;
  }
  .head {
    display: inline-block;
    max-width: max(100cqw - var(--n) * 1ch - 1px, 1ch + 0.7px);
    overflow: hidden;
    text-overflow: ellipsis;
    vertical-align: bottom;
  }
  /* A browser never replaces the first item of a line with the ellipsis, so the first item is empty. */
  .head::before {
    content: '';
    display: inline-block;
  }
  /* Cut between two letters, so that no gap is left before the end. */
  @supports (width: round(down, 9px, 2px)) {
    .head {
      max-width: calc(max(round(down, 100cqw - var(--n) * 1ch - 1px, 1ch), 1ch) + 0.7px);
    }
  }
</style>

<!-- @component A row of the Alerts panel: an icon, a title with details below it, and an action or a time at the end. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { HTMLLiAttributes } from 'svelte/elements';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { IconName } from '../lib/icons';

  interface Props extends HTMLLiAttributes {
    icon: IconName;
    tone: string;
    heading: string;
    children: Snippet;
    end?: Snippet;
  }
  let { icon, tone, heading, children, end, ...attributes }: Props = $props();
</script>

<li class="hstack" {...attributes}>
  <span class="icon toned tone-{tone}"><Icon name={icon} size={16} /></span>
  <div class="grow">
    <div class="medium"><Sentence text={heading} /></div>
    <div class="sub">{@render children()}</div>
  </div>
  {#if end}<div class="end">{@render end()}</div>{/if}
</li>

<style>
  li {
    gap: var(--s3);
    padding: 6px var(--s4);
    border-bottom: 1px solid var(--line);
  }
  .icon,
  .end {
    flex: none;
    display: flex;
    white-space: nowrap;
  }
  .end :global(.link) {
    min-height: 24px;
    font-size: 12px;
  }
</style>

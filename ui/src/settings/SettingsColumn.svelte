<!-- @component A column of setting groups, under a heading that says what they apply to. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import type { IconName } from '../lib/icons';

  interface Props {
    title: string;
    icon: IconName;
    tone: string;
    note: string;
    children: Snippet;
  }
  let { title, icon, tone, note, children }: Props = $props();
</script>

<section class="vstack" aria-label={title}>
  <div class="hstack">
    <span class="tile tone-{tone}"><Icon name={icon} size={16} /></span>
    <h2 class="cut" {title}>{title}</h2>
    <span class="sub push">{note}</span>
  </div>
  {@render children()}
</section>

<style>
  .sub {
    flex: none;
  }
</style>

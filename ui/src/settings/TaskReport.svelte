<!-- @component The broker's report on a task. It stays on the screen, because it names files that the user may need. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';

  let { text, ok = true, testid }: { text: string; ok?: boolean; testid: string } = $props();

  let element = $state<HTMLElement>();

  $effect(() => {
    if (text) element?.scrollIntoView({ block: 'nearest' });
  });
</script>

<p class="callout tone-{ok ? 'ok' : 'danger'}" role="status" data-testid={testid} bind:this={element}>
  <Icon name={ok ? 'check' : 'warn'} /><Sentence {text} />
</p>

<style>
  p {
    white-space: pre-wrap;
    scroll-margin: var(--s4);
  }
</style>

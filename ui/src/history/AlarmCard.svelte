<!-- @component An alarm that is raised: its queues, the way to each, and a button that mutes its cause. -->
<script lang="ts">
  import type { Alert } from '../bindings/Alert';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { follow, mute } from './alarms';

  let { alarm }: { alarm: Alert } = $props();
</script>

<section data-testid="alarm" data-cause={alarm.cause}>
  <h2 class="bad pair"><Icon name="bell" /> {alarm.title}</h2>
  <ul>
    {#each alarm.queues as { queue, text } (queue)}
      <li>
        <Sentence {text} />
        <button class="link" type="button" data-testid="alarm.show" onclick={() => follow(alarm.cause, queue)}
          >Show</button
        >
      </li>
    {/each}
    {#if alarm.more > 0}<li class="t2">And {plural(alarm.more, 'other queue')}.</li>{/if}
  </ul>
  {#if !live.readOnly}
    <button class="btn" type="button" data-testid="alarm.mute" onclick={() => mute(alarm.cause, true)}>Mute</button>
  {/if}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: 190px minmax(0, 1fr) auto;
    align-items: start;
    gap: 8px;
    padding: 6px 12px;
    border: 1px solid var(--rejected);
    border-radius: 8px;
    background: var(--bg1);
    overflow-wrap: anywhere;
  }
  h2,
  .link {
    min-height: 26px;
    font-size: 13px;
  }
</style>

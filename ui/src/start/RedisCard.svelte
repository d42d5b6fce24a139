<!-- @component Turns on the Redis port, and leads to its queues. -->
<script lang="ts">
  import type { RedisPortView } from '../bindings/RedisPortView';
  import CopyButton from '../components/CopyButton.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { connectTo } from '../connections/open.svelte';
  import { changeSetting } from '../settings/changeSetting';

  let { port }: { port: RedisPortView } = $props();

  let error = $state('');
  const address = $derived(port.connections[0]?.address);

  async function toggle({ currentTarget: input }: { currentTarget: HTMLInputElement }): Promise<void> {
    const { ok, message } = await changeSetting({ setting: 'redisPort', on: input.checked });
    error = ok ? '' : message;
    if (!ok) input.checked = !!address;
  }
</script>

<section class="card vstack" aria-labelledby="redis-title">
  <label class="hstack">
    <h2 class="grow" id="redis-title">Run BullMQ without Redis</h2>
    <input type="checkbox" role="switch" checked={!!address} data-testid="start.redis" onchange={toggle} />
  </label>
  {#if address}
    <p class="hstack">
      <code data-testid="start.redis.address">{address}</code><CopyButton text={address} what="the address" />
    </p>
    <p class="hstack sub" role="status" data-testid="start.redis.status">
      <i class="dot tone-{port.addsAt ? 'ok' : 'warn'}"></i>{port.addsAt ? 'Add received' : 'Waiting for an add'}
      <button
        class="link push"
        type="button"
        onclick={() => connectTo(port.addsAt ?? address, port.addsAt ? 'adds' : 'queues')}
        >Show {port.addsAt ? 'adds' : 'queues'}</button
      >
    </p>
  {:else}
    <p class="t2">Point your program's Redis address at Onceover, and see every add explained.</p>
  {/if}
  {#if error || port.warning}
    <p class="warn" role="alert" data-testid="start.redis.warning"><Sentence text={error || (port.warning ?? '')} /></p>
  {/if}
</section>

<style>
  section {
    padding: var(--s4);
  }
</style>

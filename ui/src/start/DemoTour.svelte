<!-- @component Lists what the sample application does, with links to the screens that show it. -->
<script lang="ts">
  import type { DemoView } from '../bindings/DemoView';
  import Icon from '../components/Icon.svelte';
  import { hrefTo } from '../lib/links';
  import { joinKey, term } from '../lib/route.svelte';
  import DemoBar from './DemoBar.svelte';

  let { demo }: { demo: DemoView } = $props();

  const STOPS = [
    {
      icon: 'extend',
      tone: 'dedup',
      title: 'TTL and extend',
      text: 'Keys count down, and each duplicate of a digest resets its TTL.',
      queue: 'sample-emails',
      screen: 'keys',
      link: 'Watch the keys',
    },
    {
      icon: 'swap',
      tone: 'accent',
      title: 'Replace',
      text: 'Each keystroke replaces the delayed search, so only the last one runs.',
      queue: 'sample-search',
      screen: 'adds',
      link: 'See the adds',
    },
    {
      icon: 'return',
      tone: 'warn',
      title: 'A lost edit',
      text: 'A document was saved while its job was running. Open that add and replay it.',
      queue: 'sample-docs',
      screen: 'adds',
      link: 'Find the edit',
    },
    {
      icon: 'lock',
      tone: 'danger',
      title: 'A stuck key',
      text: 'A report waits for a failed job, and blocks all later reports. Release its key.',
      queue: 'sample-sales',
      screen: 'keys',
      link: 'Open the key',
      key: 'daily-report',
    },
  ] as const;
</script>

<section class="card" aria-label="Demo" data-testid="demo.tour">
  <DemoBar {demo} />
  <ol>
    {#each STOPS as stop (stop.queue)}
      <!-- A name gets a number if the user already has a queue with it. -->
      {const queue = $derived(demo.queues.find((name) => name.startsWith(stop.queue)))}
      <li class="hstack">
        <span class="tile tone-{stop.tone}"><Icon name={stop.icon} size={16} /></span>
        <b>{stop.title}</b>
        <p class="t2 grow">{stop.text}</p>
        {#if queue}
          <a
            href={hrefTo(
              stop.screen,
              'key' in stop ? { open: joinKey(queue, stop.key) } : { q: term('queue', queue, '=') },
            )}
          >
            {stop.link}
          </a>
        {/if}
      </li>
    {/each}
  </ol>
</section>

<style>
  section {
    overflow: hidden;
    background: var(--bg2);
  }
  li {
    gap: var(--s3);
    padding: 10px var(--s4);
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  b {
    flex: 0 0 104px;
  }
  a {
    flex: none;
  }
</style>

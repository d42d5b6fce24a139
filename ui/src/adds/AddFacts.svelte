<!-- @component An add's origin, options and response, and its effect on the key. -->
<script lang="ts">
  import type { AddDetail } from '../bindings/AddDetail';
  import type { KeySnapshot } from '../bindings/KeySnapshot';
  import Ident from '../components/Ident.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { isBullMq } from '../lib/queueId';
  import { brokerNow } from '../lib/clock.svelte';
  import { clock, count, span, visible } from '../lib/format';
  import { hrefTo } from '../lib/links';

  import { joinKey } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { STATES } from '../lib/words';
  import { hasKey } from './addActions';

  let { add }: { add: AddDetail } = $props();

  const row = $derived(add.row);

  const notes = $derived(row.facts.filter((fact) => !fact.warn && !fact.kind));
  const changedKey = $derived(add.keyBefore !== null && JSON.stringify(add.keyBefore) !== JSON.stringify(add.keyAfter));
</script>

{#snippet snapshot(label: string, key: KeySnapshot | null, testid: string)}
  <dt>{label}</dt>
  <dd data-testid={testid} data-owner={key?.ownerId} data-state={key?.ownerState}>
    {#if key}
      <Ident text={key.ownerId} id max={18} /> ({STATES[key.ownerState].text})
      <div class="t2">
        {#if key.expiresAt === null}No TTL
        {:else}Was due to expire at {clock(key.expiresAt, brokerNow(), settings.times === 'utc', false)}{key.ttlMs ===
          null
            ? ''
            : ` (TTL ${span(key.ttlMs)})`}{/if}
      </div>
    {:else}None{/if}
  </dd>
{/snippet}

<dl class="facts-list">
  {#if row.name}
    <dt>Job name</dt>
    <dd>{visible(row.name)}</dd>
  {/if}
  {#if hasKey(row)}
    <dt>Key</dt>
    <dd><a href={hrefTo('keys', { open: joinKey(row.queue, row.idText) })}><code>{visible(row.idText)}</code></a></dd>
  {:else if row.idKind === 'jobId'}
    <dt>Job ID</dt>
    <dd data-testid="adds.jobId"><code>{visible(row.idText)}</code></dd>
  {/if}
  {#if changedKey}
    {@render snapshot('Owner before add', add.keyBefore, 'adds.keyBefore')}
    {@render snapshot('Owner after add', add.keyAfter, 'adds.keyAfter')}
  {/if}
  {#if row.client}
    <dt>Client</dt>
    <dd>{visible(row.client)}</dd>
  {/if}
  {#if add.asked.length > 0}
    <dt>Options</dt>
    <dd data-testid="adds.asked">
      {#each add.asked as { name, value } (name)}<div><code>{visible(`${name}: ${value}`)}</code></div>{/each}
    </dd>
  {/if}
  {#if add.answered}
    <dt>Response</dt>
    <dd data-testid="adds.answered">
      <code>{visible(add.answered)}</code>
      {#if !isBullMq(row.queue)}<div class="t2">Sent after {count(row.tookUs)}µs</div>
      {:else if row.jobId}<div class="t2">A job ID, whether or not the add created that job</div>{/if}
    </dd>
  {/if}
  {#if row.replayOf !== null}
    <dt>Replay of</dt>
    <dd><a href={hrefTo('adds', { open: String(row.replayOf) })}>#{row.replayOf}</a></dd>
  {/if}
  {#each notes as note (note.label)}
    <dt>Note</dt>
    <dd data-testid="adds.note"><Sentence text={note.text} /></dd>
  {/each}
</dl>

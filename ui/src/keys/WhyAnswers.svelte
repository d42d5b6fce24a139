<!-- @component Says above the key list what an add would do now, if the filter names one key or job ID whose row is not directly below. -->
<script lang="ts">
  import type { Diagnosis } from '../bindings/Diagnosis';
  import type { WhySearch } from '../bindings/WhySearch';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { KEYS_FIELDS } from '../lib/filter';
  import { queueBadge } from '../lib/libraries.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go, quoted, route, setParams, splitKey } from '../lib/route.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { questionOf, rowsOf } from './why';

  interface Props {
    filter: string;
    /** The IDs of the first rows of the list below. If it has any, the text is probably part of a key, and only exact matches are shown. */
    firstRows: string[];
  }
  let { filter, firstRows }: Props = $props();

  const TYPING_MS = 250;
  const REFRESH_MS = 5_000;
  const FIELD_NAMES = [...KEYS_FIELDS.map((field) => field.name), 'id', 'attention', 'absorbed', 'collapsed'];
  const question = $derived(questionOf(filter, FIELD_NAMES));
  const response = new Detail<{ filter: string } & WhySearch>();
  const result = $derived(response.value?.filter === filter ? response.value : null);
  /** Whether to say that nothing was found. */
  const showsMisses = $derived(firstRows.length === 0 && !question?.isAmbiguous);
  const rows = $derived(
    (result?.answers ?? [])
      .flatMap(rowsOf)
      .filter(({ diagnosis, id }) => !firstRows.includes(id) && (showsMisses || diagnosis.kind !== null)),
  );

  export function hasFound(): boolean {
    return rows.some(({ diagnosis }) => diagnosis.kind !== null);
  }

  async function load() {
    const asked = filter;
    if (!question) return;
    const found = ask({ type: 'why', key: question.key, queue: question.queue }).catch((reason: Error) => ({
      answers: [],
      note: reason.message,
    }));
    await response.load(async () => ({ filter: asked, ...(await found) }), false);
  }

  $effect(() => {
    // A new toast means that an action may have changed the answer.
    void [filter, toasts.shown];
    const timer = setTimeout(() => void load(), TYPING_MS);
    return () => clearTimeout(timer);
  });
  followPulse(REFRESH_MS, () => void load());

  // The explanation of a held key counts down. Each update searches the server, so a remote one gets fewer, and only for a TTL.
  const ticks = $derived(
    !live.paused && rows.some(({ diagnosis }) => (route.place.at ? diagnosis.ttlMs : diagnosis.kind) !== null),
  );
  $effect(() => {
    if (!ticks) return;
    const timer = setInterval(() => void load(), route.place.at ? REFRESH_MS : 1_000);
    return () => clearInterval(timer);
  });

  const toneOf = ({ stuck, blocked }: Diagnosis) => (stuck ? 'danger' : blocked ? 'warn' : 'ok');
</script>

{#each rows as { diagnosis, id } (id)}
  {const badge = $derived(queueBadge(splitKey(id).queue))}
  <div class="callout tone-{toneOf(diagnosis)}" data-testid="keys.why" data-blocked={diagnosis.blocked}>
    <Icon name={diagnosis.stuck ? 'warn' : diagnosis.blocked || !diagnosis.certain ? 'info' : 'check'} />
    <div class="grow">
      <b>{diagnosis.title}</b>
      {#if badge}<span class="library">{badge}</span>{/if}
      <div class="t2"><Sentence text={diagnosis.explanation} /></div>
    </div>
    {#if diagnosis.kind !== null}
      <button class="btn" type="button" data-testid="keys.why.open" onclick={() => setParams({ open: id }, true)}>
        {diagnosis.fixes.length > 0 ? 'Show fixes' : 'Show details'}
      </button>
    {:else if question}
      {const text = $derived(quoted(question.key))}
      <button class="btn" type="button" onclick={() => go('adds', { q: text })}>Search adds</button>
    {/if}
  </div>
{/each}
{#if result?.note && (showsMisses || rows.length > 0)}
  <p class="callout tone-gray t2" data-testid="keys.why.note"><Sentence text={result.note} /></p>
{/if}

<style>
  .callout {
    margin: var(--s3) var(--s4) var(--s1);
  }
  button {
    flex: none;
    align-self: center;
  }
</style>

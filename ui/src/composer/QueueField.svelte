<!-- @component The queue of an add. On the local broker, a new or ambiguous name also needs a library. -->
<script lang="ts">
  import Select from '../controls/Select.svelte';
  import { composer } from '../lib/composer.svelte';
  import { localQueues, queueBadge, redisPort, usesOnlyBullMq } from '../lib/libraries.svelte';
  import { ask } from '../lib/live.svelte';
  import { bullMqId, isBullMq, queueLabel } from '../lib/queueId';
  import { route } from '../lib/route.svelte';
  import Field from './Field.svelte';
  import TextField from './TextField.svelte';

  /** The name may be typed before the queues have loaded. */
  let typed: string | null = null;
  let queues = $state.raw(localQueues.rows);
  ask({ type: 'queues' }).then(
    ({ rows }) => {
      queues = rows;
      if (typed !== null && !candidates(typed).includes(add.queue)) setName(typed);
    },
    () => null,
  );

  const add = $derived(composer.draft);
  const ids = $derived(queues.map(({ name }) => name));
  const choices = $derived([...new Set([...candidates(queueLabel(add.queue)), add.queue])]);
  /** Whether the user chose BullMQ, which then stays selected while the name is edited. */
  let prefersBullMq = usesOnlyBullMq();

  /** Returns the IDs that a name can stand for. */
  function candidates(name: string): string[] {
    if (!name || route.place.at || isBullMq(name)) return [name];
    const existing = ids.filter((id) => queueLabel(id) === name);
    if (existing.length > 0) return existing;
    return redisPort() ? [name, bullMqId(name)] : [name];
  }

  function setName(name: string): void {
    typed = name;
    const found = candidates(name);
    add.queue = found.find((id) => isBullMq(id) === prefersBullMq) ?? found[0] ?? name;
  }
</script>

<TextField
  label="Queue"
  name="queue"
  value={queueLabel(add.queue)}
  options={[...new Set(ids.map(queueLabel))]}
  onchange={setName}
/>
{#if choices.length > 1}
  <Field label="Library">
    <Select
      label="Library"
      testid="composer.library"
      options={choices.map((value) => ({ value, label: queueBadge(value, true) }))}
      bind:value={add.queue}
      onchange={(id) => (prefersBullMq = isBullMq(id))}
    />
  </Field>
{/if}

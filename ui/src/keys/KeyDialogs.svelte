<!-- @component The dialogs for the actions on one key or job ID. -->
<script lang="ts">
  import type { Action } from '../bindings/Action';
  import ActionDialog from '../components/ActionDialog.svelte';
  import Ident from '../components/Ident.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { middle, plural, shortId } from '../lib/format';
  import { plainId } from '../lib/route.svelte';
  import { jobInState } from '../lib/words';
  import { asking, type LoadedKey } from './keyActions.svelte';
  import ReleaseDialog from './ReleaseDialog.svelte';
  import TtlDialog from './TtlDialog.svelte';

  let { key }: { key: LoadedKey } = $props();

  const asked = $derived(asking.id === key.id ? asking.what : null);
  const row = $derived(key.row);
  const can = (action: Action) => key.can.find((one) => one.action === action);
  const fix = (action: string) => key.diagnosis?.fixes.find((one) => one.action === action);
  const nameOf = (id: string) => middle(shortId(plainId(id)), 34);
  const onclose = () => (asking.what = null);
  const child = $derived(fix('retry-child'));
</script>

{#if row.kind !== 'jobId'}
  <ReleaseDialog
    open={asked === 'release'}
    preview={key.release}
    canReturn={can('return')?.allowed ?? false}
    {onclose}
  />
  <TtlDialog open={asked === 'window'} {row} {onclose} />
{/if}
<ActionDialog
  open={asked === 'remove'}
  title="Remove job {nameOf(row.ownerId)}?"
  verb="Remove job"
  testid="keys.removeJob"
  danger
  risky={row.ownerState === 'active'}
  can={can('remove')}
  action="remove"
  id={fix('remove')?.job ?? row.ownerId}
  {onclose}
>
  <dl class="facts-list">
    <dt>To be deleted:</dt>
    <dd>The {jobInState(row.ownerState)} and its payload and logs.</dd>
    {#if row.kind === 'jobId'}
      <dt>Next add</dt>
      <dd>Creates a new job with this ID.</dd>
    {:else}
      <dt>To be released:</dt>
      <dd>The key <Ident text={row.key} max={40} /></dd>
    {/if}
    {#if row.collapsed > 0}
      <dt>Past duplicates</dt>
      <dd>The {plural(row.collapsed, 'duplicate is', 'duplicates are')} not replayed.</dd>
    {/if}
  </dl>
  <p>This cannot be undone.</p>
</ActionDialog>
<ActionDialog
  open={asked === 'retry'}
  title="Retry job {nameOf(row.ownerId)}?"
  verb="Retry job"
  testid="keys.retryJob"
  can={can('retry')}
  action="retry"
  id={fix('retry')?.job ?? row.ownerId}
  {onclose}
>
  <p><Sentence text={fix('retry')?.effect ?? 'The job runs again with its original payload.'} /></p>
</ActionDialog>
{#if child}
  <ActionDialog
    open={asked === 'retry-child'}
    title="Retry child {nameOf(child.job)}?"
    verb="Retry child"
    testid="keys.retryChild"
    action="retry"
    id={child.job}
    {onclose}
  >
    <p><Sentence text={child.effect} /></p>
  </ActionDialog>
{/if}

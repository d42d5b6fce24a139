<!-- @component The drawer of a key or job ID: what holds it, how to free it, and its history. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import BlockedAdds from '../adds/BlockedAdds.svelte';
  import type { JobDetail } from '../bindings/JobDetail';
  import CopyButton from '../components/CopyButton.svelte';
  import Drawer from '../components/Drawer.svelte';
  import DrawerActions from '../components/DrawerActions.svelte';
  import Ident from '../components/Ident.svelte';
  import ErrorCard from '../jobs/ErrorCard.svelte';
  import { second } from '../lib/clock.svelte';
  import { provideCurrentRow } from '../lib/currentRow.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { shortId, visible } from '../lib/format';
  import { jobLinks } from '../lib/links';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { plainId, route, splitKey } from '../lib/route.svelte';
  import { stateVerb } from '../lib/words';
  import Brief from '../story/Brief.svelte';
  import Fold from '../story/Fold.svelte';
  import InQueue from '../story/InQueue.svelte';
  import Outcome from '../story/Outcome.svelte';
  import Prevention from '../story/Prevention.svelte';
  import AttentionCard from './AttentionCard.svelte';
  import { actionsFor, asking, keyName, type LoadedKey } from './keyActions.svelte';
  import KeyFacts from './KeyFacts.svelte';
  import KeyFixes from './KeyFixes.svelte';
  import KeyHistory from './KeyHistory.svelte';
  import { headline, markOf } from './keyStatus';
  import ReleaseDialog from './ReleaseDialog.svelte';
  import TtlDialog from './TtlDialog.svelte';
  import { isJobIdRow } from './why';

  interface Props {
    /** The queue and the key, as in the URL. */
    joined: string;
    onclose: () => void;
  }
  let { joined, onclose }: Props = $props();

  /** The IDs of the row actions that a fix replaces. */
  const FIX_ACTIONS = {
    release: ['release'],
    remove: ['removeJob', 'removeOwner'],
    retry: ['retryOwner'],
    'retry-child': [],
  };

  const name = $derived(splitKey(joined));
  const detail = new Detail<LoadedKey>();
  const fetchKey = async (): Promise<LoadedKey> => ({
    id: joined,
    ...(await ask({ type: 'key', queue: name.queue, key: name.key, ...(isJobIdRow(joined) && { jobId: true }) })),
  });

  const key = $derived(detail.value);
  const isJobId = $derived(key ? key.row.kind === 'jobId' : isJobIdRow(joined));
  const noun = $derived(isJobId ? 'job ID' : 'key');
  const diagnosis = $derived(key?.diagnosis);
  /** The diagnosis replaces the first alert of a stuck key. */
  const alerts = $derived(key?.row.attention.slice(diagnosis?.stuck ? 1 : 0) ?? []);
  const actions = $derived.by(() => {
    const replaced = diagnosis?.fixes.flatMap((fix) => FIX_ACTIONS[fix.action]) ?? [];
    return actionsFor(isJobId).filter((action) => !replaced.includes(action.id));
  });

  $effect(() => {
    void joined;
    void detail.load(fetchKey, true);
  });
  followPulse(500, () => void detail.load(fetchKey, false));
  provideCurrentRow('drawer', () =>
    key && !detail.gone ? { name: keyName(key.row), row: key.row, actions: actionsFor(isJobId) } : null,
  );
  // A dialog belongs to the key that it was requested for, and needs that key to exist.
  $effect(() => {
    if (asking.id !== joined || (detail.gone && !key)) asking.what = null;
  });
  const closeDialog = () => (asking.what = null);
  $effect(() => closeDialog);

  /** Each reload on a connection sends commands to its server. */
  const REMOTE_RELOAD_S = 10;
  let ticks = 0;
  // Alerts and diagnoses count seconds in their text, so they are reloaded while they are shown.
  const hasTimedText = $derived(alerts.length > 0 || diagnosis !== undefined);
  $effect(() => {
    if (!hasTimedText) return;
    void second();
    untrack(() => {
      ticks += 1;
      const isDue = !route.place.at || ticks % REMOTE_RELOAD_S === 0;
      if (isDue && !live.paused && live.connected) void detail.load(fetchKey, false);
    });
  });

  /** The job that blocks adds. Its error and payload help to choose between retrying and removing it. */
  const owner = new Detail<JobDetail>();
  const blockerId = $derived(key && diagnosis && key.row.ownerState !== 'gone' ? key.row.ownerId : '');
  const blocker = $derived(owner.value?.row.id === blockerId ? owner.value : null);
  $effect(() => {
    const id = blockerId;
    if (id) void owner.load(() => ask({ type: 'job', id }), true);
  });

  function explain({ row, windowNote }: LoadedKey): string {
    return `Job \`${shortId(plainId(row.ownerId))}\` ${stateVerb(row.ownerState)}. ${windowNote ?? ''}`;
  }

  const history = $derived({ queue: name.queue, key: name.key, jobId: isJobId, seq: null });
  // The playground does not simulate flows.
  const canTry = $derived(key?.row.ownerState !== 'waiting-children' && !!key?.lastAdds.length);

  const child = $derived(blocker?.blocker);
  const links = $derived([
    ...jobLinks(key?.row.ownerState === 'gone' ? null : key?.row.ownerId, child && blocker?.row.name),
    ...jobLinks(child?.id, child?.name),
  ]);
  const error = $derived(key?.row.ownerState === 'failed' ? blocker?.errors[0] : child?.error);
</script>

{#snippet warnings({ row, can }: LoadedKey)}
  {#each alerts as item (item.code)}
    <AttentionCard {item} {row} {can} testid="keys" without={['release', 'window']} />
  {/each}
{/snippet}

<Drawer label="{isJobId ? 'Job ID' : 'Key'} {visible(name.key)}" testid="keys" gone={detail.gone} {onclose}>
  {#snippet title()}
    <div class="pair">
      <span>
        {isJobId ? 'Job ID' : key?.row.kind === 'hash' ? 'Payload hash' : 'Key'}
        <span class="subject"><Ident text={name.key} max={72} strong /></span>
      </span>
      <CopyButton text={name.key} what="the {noun}" /><InQueue queue={key?.row.queue} />
    </div>
  {/snippet}

  {#if detail.gone}
    <Outcome tone="gray" icon="unlock" title="Not held" testid="keys.gone">
      <p role="status">This {noun} is no longer held. The next add with this {noun} creates a job.</p>
      <BlockedAdds selected={{ keys: [[name.queue, name.key]] }} testid="keys.blocked" isHighlighted>
        {#snippet text(adds)}The {noun} blocked {adds}, and nothing newer has run.{/snippet}
      </BlockedAdds>
    </Outcome>
  {:else if detail.error}
    <p class="callout tone-danger notice" role="alert">{detail.error}</p>
  {/if}
  {#if key && !detail.gone}
    {const row = $derived(key.row)}
    {#snippet menu()}
      <DrawerActions
        testid="keys"
        {actions}
        prefer={diagnosis?.fixes.length
          ? []
          : isJobId || row.attention.some(({ code }) => code === 'paused')
            ? ['owner']
            : ['release']}
        {row}
        can={key.can}
        isHighlighted={isJobId || row.attention.some(({ code }) => code === 'paused')}
      />
    {/snippet}
    <div class={{ past: !live.connected }}>
      <Outcome
        {...diagnosis ? markOf(row) : { icon: 'keys' as const, tone: 'gray' as const }}
        title={diagnosis?.title ?? headline(row)}
        testid="keys.answer"
      >
        <Brief
          parts={{ 'keys.reason': diagnosis?.explanation ?? row.holder ?? explain(key) }}
          fold="keys.moreReason"
          isWhole={diagnosis?.certain === false && !diagnosis.stuck}
          {links}
        />
        {#if error}<ErrorCard {error} isBrief />{/if}
      </Outcome>
      {#if diagnosis}<KeyFixes detail={key} {diagnosis} {menu} />
      {:else}{@render menu()}{/if}

      {#if !diagnosis}{@render warnings(key)}{/if}
      <Prevention screen="keys" changes={diagnosis?.prevention ?? []} history={canTry ? history : undefined} />
    </div>
  {/if}
  {#if key || detail.gone}
    {#key `${joined} ${isJobId}`}<KeyHistory query={history} />{/key}
  {/if}
  {#if key}
    {const row = $derived(key.row)}
    {#if !detail.gone}
      {#if diagnosis}{@render warnings(key)}{/if}
      <Fold testid="keys.details" label={isJobId ? 'Job and counts' : 'Owner, TTL and counts'}>
        <KeyFacts {key} job={blocker} />
      </Fold>
    {/if}
    {#if !isJobId}
      {const asked = $derived(asking.id === key.id ? asking.what : null)}
      <ReleaseDialog
        open={asked === 'release'}
        preview={key.release}
        canReturn={key.can.some(({ action, allowed }) => action === 'return' && allowed)}
        onclose={closeDialog}
      />
      <TtlDialog open={asked === 'window'} {row} onclose={closeDialog} />
    {/if}
  {/if}
</Drawer>

<style>
  .subject {
    color: var(--text);
  }
  .past {
    opacity: 0.6;
  }
</style>

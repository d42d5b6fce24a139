<!-- @component One key in full: what is wrong with it, who holds it and for how long, what a release would do, and its
  last adds. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { Diagnosis } from '../bindings/Diagnosis';
  import type { KeyAlert } from '../bindings/KeyAlert';
  import ActionButtons from '../components/ActionButtons.svelte';
  import AttentionCard from '../keys/AttentionCard.svelte';
  import AddList from '../components/AddList.svelte';
  import ConfirmPopover from '../components/ConfirmPopover.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Drawer from '../components/Drawer.svelte';
  import Ident from '../components/Ident.svelte';
  import MoreMenu from '../components/MoreMenu.svelte';
  import Moment from '../components/Moment.svelte';
  import ReleasePopover from '../components/ReleasePopover.svelte';
  import Sentence from '../components/Sentence.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { actionsFor, asking } from '../keys/keyActions.svelte';
  import KeyFixes from '../keys/KeyFixes.svelte';
  import { isJobIdRow } from '../keys/why';
  import WindowPopover from '../keys/WindowPopover.svelte';
  import { brokerNow, second } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { clock, count, plural, span, timeLeft, visible } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { here } from '../lib/places.svelte';
  import { go, splitKey } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { STATES, STRATEGIES } from '../lib/words';

  interface Props {
    /** Queue and key in one text. */
    joined: string;
    grab: boolean;
    onclose: () => void;
  }
  let { joined, grab, onclose }: Props = $props();

  /** Actions that have buttons in this drawer, so that the warnings need not offer them. */
  const BESIDE = ['release', 'window', 'return', 'retryOwner'];
  const name = $derived(splitKey(joined));
  const detail = new Detail<Awaited<ReturnType<typeof fetchKey>>>();
  const fetchKey = () =>
    ask({ type: 'key', queue: name.queue, key: name.key, ...(isJobIdRow(joined) && { jobId: true }) });

  const key = $derived(detail.value);
  const row = $derived(key?.row ?? null);
  const utc = $derived(settings.times === 'utc');
  const isJobId = $derived(row ? row.kind === 'jobId' : isJobIdRow(joined));
  const noun = $derived(isJobId ? 'job ID' : 'key');
  const hasFix = (action: string) => key?.diagnosis?.fixes.some((fix) => fix.action === action) ?? false;
  const can = (action: string) => key?.can.find((c) => c.action === action);
  // Release, window and removal have buttons with popovers. The others are plain buttons or entries of the menu.
  const others = $derived(
    actionsFor(isJobId).filter(
      (a) => !['release', 'window', 'removeJob', 'removeOwner'].includes(a.id) && !(a.id === 'retryOwner' && isJobId),
    ),
  );
  const shown = $derived(others.filter((a) => ['return', 'retryOwner', 'replay'].includes(a.id)));
  const rest = $derived(others.filter((a) => !shown.includes(a)));

  /** The alerts as they were when the pointer reached the buttons. An alert that came or went would move the buttons away. */
  let heldAlerts = $state.raw<KeyAlert[] | null>(null);
  const alerts = $derived(row ? withDiagnosis(row.attention, key?.diagnosis) : []);

  /** Replaces the first alert, which says that the row is stuck, with the full explanation. */
  function withDiagnosis(items: KeyAlert[], diagnosis: Diagnosis | undefined): KeyAlert[] {
    if (!diagnosis) return items;
    const [first, others] = diagnosis.stuck ? [items[0], items.slice(1)] : [undefined, items];
    const [code, severity] = [first?.code ?? 'retained', diagnosis.stuck ? 'error' : 'info'] as const;
    const { title, explanation: text } = diagnosis;
    return [{ code, severity, title, text, since: null, healsAt: null }, ...others];
  }

  $effect(() => () => (asking.what = null));
  // An action's effect is shown at once, and so is another key.
  $effect(() => {
    void [joined, asking.what, detail.gone, toasts.past[0]];
    heldAlerts = null;
  });
  $effect(() => {
    void joined;
    void detail.load(fetchKey, true);
  });
  followPulse(500, () => void detail.load(fetchKey, false));
  // Attention texts count seconds ("left 12 s ago"), so they are asked for anew while there is one on the screen.
  const complains = $derived(alerts.length > 0);
  $effect(() => {
    if (!complains) return;
    void second();
    untrack(() => {
      if (!live.paused && live.connected) void detail.load(fetchKey, false);
    });
  });
</script>

<Drawer label="{isJobId ? 'Job ID' : 'Key'} {visible(name.key)}" testid="keys" {grab} {onclose}>
  {#snippet title()}
    <div class="head">
      <h2><Ident text={name.key} max={120} strong /></h2>
      <CopyButton text={name.key} what="the {noun}" />
    </div>
    <div class="t2 cut">
      Queue: <code>{row?.queue ?? name.queue}</code>
      {#if row}
        {#if row.kind === 'jobId'}· job ID{:else if row.kind === 'hash'}· payload hash{/if}
        {#if row.kind !== 'jobId'}· {STRATEGIES[row.strategy]} strategy · {row.ttlMs !== null
            ? `TTL ${span(row.ttlMs)}`
            : 'no TTL'}{/if}
      {/if}
    </div>
  {/snippet}

  {#if detail.gone}
    <p class="gone t2" data-testid="keys.gone" role="status">
      This {noun} is no longer held. The next add with this {noun} creates a job.{key
        ? ' Its last known state is shown below.'
        : ''}
    </p>
  {:else if detail.error}
    <p class="gone bad">{detail.error}</p>
  {/if}
  {#if key && row}
    <div class:past={detail.gone || !live.connected}>
      {#each heldAlerts ?? alerts as item (item.code)}
        <AttentionCard {item} {row} can={key.can} testid="keys" without={BESIDE} />
      {/each}

      {#if key.diagnosis && !detail.gone}
        <div
          role="group"
          aria-label="Fixes"
          onpointerenter={() => (heldAlerts = alerts)}
          onpointerleave={() => (heldAlerts = null)}
        >
          <KeyFixes detail={key} diagnosis={key.diagnosis} />
        </div>
      {/if}

      <h3>Status</h3>
      <dl class="facts-list" data-testid="keys.holds" data-owner={row.ownerId} data-generation={row.generation}>
        <dt>Owner job</dt>
        <dd class="line">
          {#if row.ownerId === ''}<span class="t2">none</span>{/if}
          <button
            class="link"
            type="button"
            hidden={row.ownerId === ''}
            data-testid="keys.owner"
            title={row.ownerId}
            onclick={() => go('jobs', { open: row.ownerId })}
          >
            <Ident text={row.ownerId} id max={26} />
          </button>
          {#if row.ownerState !== 'gone'}<WordMark word={STATES[row.ownerState]} />
          {:else if !key.diagnosis && !row.holder}<WordMark word={{ ...STATES.gone, text: 'no longer exists' }} />{/if}
        </dd>
        {#if row.kind !== 'jobId'}
          <dt>Time left</dt>
          <dd class="line">
            <TimeLeft expiresAt={row.expiresAt} ttlMs={row.ttlMs} held={row.ownerId !== ''} stuck={row.stuck} />
            {#if row.expiresAt !== null}
              <span class="t2 until">expires at {clock(row.expiresAt, brokerNow(), utc, false)}</span>
            {/if}
          </dd>
          {#if key.windowNote && !key.diagnosis}<dt></dt>
            <dd class="t2"><Sentence text={key.windowNote} /></dd>{/if}
        {/if}
        {#if row.registeredAt !== null}<dt>Acquired</dt>
          <dd title="generation {row.generation}"><Moment at={row.registeredAt} ago /></dd>{/if}
        <dt>Deduplicated</dt>
        <dd data-testid="keys.collapsed">
          {plural(row.collapsed, 'add')}{here() ? ' seen' : ''}{row.dataDiffers > 0
            ? `, ${count(row.dataDiffers)} with a different payload`
            : ''}
        </dd>
        {#if row.extended > 0}<dt>Extended</dt>
          <dd>{plural(row.extended, 'time')}</dd>{/if}
        {#if row.replaced > 0}<dt>Replaced</dt>
          <dd>{plural(row.replaced, 'time')}</dd>{/if}
        {#if key.worker}
          <dt>Worker</dt>
          <dd>
            <code>{visible(key.worker.name)}</code>
            {#if key.worker.gone}<span class="bad">(disconnected)</span>{/if}
            {#if key.worker.leaseEndsAt !== null}
              <span class="t2"
                >· lock {key.worker.leaseEndsAt > second()
                  ? `expires in ${timeLeft(key.worker.leaseEndsAt - second())}`
                  : 'expired'}</span
              >
            {/if}
          </dd>
        {/if}
        {#if key.hashedText !== null}<dt>Hashed text</dt>
          <dd><code>{visible(key.hashedText)}</code></dd>{/if}
      </dl>

      {#if !detail.gone}
        {#if !key.diagnosis}
          <h3>{row.kind === 'jobId' ? 'A job ID cannot be released' : 'If you release the key now'}</h3>
          <p data-testid="keys.preview"><Sentence text={key.release.text} /></p>
        {/if}
        <div
          class="row-buttons actions"
          role="group"
          aria-label="Actions"
          onpointerenter={() => (heldAlerts = alerts)}
          onpointerleave={() => (heldAlerts = null)}
        >
          {#if !isJobId}
            {#if !hasFix('release')}<ReleasePopover
                {row}
                preview={key.release}
                canReturn={can('return')?.allowed ?? false}
                bind:open={() => asking.what === 'release', (open) => (asking.what = open ? 'release' : null)}
              />{/if}
            {#if live.offers('window')}
              <WindowPopover
                {row}
                can={can('window')}
                bind:open={() => asking.what === 'window', (open) => (asking.what = open ? 'window' : null)}
              />
            {/if}
          {/if}
          <ActionButtons testid="keys" actions={shown} {row} can={key.can} />
          {#if live.offers('remove') && (isJobId ? !key.diagnosis : row.ownerState !== 'gone')}
            <ConfirmPopover
              label="Remove job…"
              title="Remove job"
              verb="Remove job"
              risky={row.ownerState === 'active'}
              can={can('remove')}
              testid="keys.removeJob"
              bind:open={() => asking.what === 'remove', (open) => (asking.what = open ? 'remove' : null)}
              run={(send) => send({ type: 'removeJob', id: row.ownerId })}
            >
              {#if isJobId}<p><Sentence text={key.release.text} /></p>
              {:else}
                <p>
                  <Ident text={row.ownerId} id max={26} /> and its payload will be deleted, and the key will be released.
                  This cannot be undone, but you can replay the add while it is in the add log.
                </p>
              {/if}
            </ConfirmPopover>
          {/if}
          <MoreMenu testid="keys" label="More actions for this key" actions={rest} {row} can={key.can} />
        </div>
      {/if}

      <h3>Recent adds</h3>
      {#if key.lastAdds.length > 0}
        <AddList rows={key.lastAdds} />
        <div class="row-buttons more">
          <button
            class="btn"
            type="button"
            data-testid="keys.showAdds"
            onclick={() => go('adds', row.kind === 'jobId' ? { job: row.ownerId } : { key: joined })}
          >
            Show all adds
          </button>
        </div>
      {:else}
        <p class="t2">The add log has no adds with this {noun}.</p>
      {/if}
    </div>
  {/if}
</Drawer>

<style>
  .head {
    display: flex;
    align-items: center;
    gap: 2px;
  }
  .head h2 {
    font-size: 13px;
  }
  .gone {
    margin-top: 10px;
  }
  .past {
    opacity: 0.6;
  }
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 2px 8px;
  }
  /* On its own line, so that the countdown's width cannot change the drawer's layout. */
  .until {
    flex-basis: 100%;
  }
  .actions {
    margin-top: 10px;
  }
  .more {
    margin-top: 8px;
  }
  p {
    overflow-wrap: anywhere;
  }
</style>

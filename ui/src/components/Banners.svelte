<!-- @component What the whole window must know: no link to the broker, a taken port, a broker that failed, a
  file that cannot be written, and what happened to the file or the clock. -->
<script lang="ts">
  import type { Notice } from '../bindings/Notice';
  import { askForPassword } from '../connections/dialog.svelte';
  import { perform } from '../lib/actions';
  import { clock } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { here, incompleteNote, nameOf as placeName } from '../lib/places.svelte';
  import { route } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';
  import DemoBar from '../start/DemoBar.svelte';
  import Banner from './Banner.svelte';
  import CopyButton from './CopyButton.svelte';
  import PortChoice from './PortChoice.svelte';
  import Sentence from './Sentence.svelte';

  const broker = $derived(live.overview?.broker);
  const place = $derived(here());
  const away = $derived(live.overview?.place?.trouble);
  const incomplete = $derived(incompleteNote(route.place.screen));
  const shell = theHost().shell;
  const trouble = $derived(live.overview?.storageTrouble ?? null);
  const diagnostics = $derived(
    `Onceover ${live.overview?.version ?? ''}\n${live.overview?.dataFile ?? ''} (${live.overview?.dataBytes ?? 0} bytes)\n${trouble ?? ''}`,
  );
  let dismissed: string[] = $state([]);
  const nameOf = (notice: Notice) => `${notice.at} ${notice.text}`;
  const notices = $derived((live.overview?.notices ?? []).filter((notice) => !dismissed.includes(nameOf(notice))));
  const at = (moment: number) => clock(moment, live.overview?.now ?? moment, settings.times === 'utc', false);
</script>

{#if live.link.state === 'lost'}
  <Banner kind="bad" testid="banner.lost">
    <span class="num">
      Not connected to the broker since {clock(live.link.since, live.link.since, settings.times === 'utc', false)}.
      Showing the last known state. Reconnecting{live.link.attempts > 0 ? ` (${live.link.attempts})` : ''}…
    </span>
  </Banner>
{:else if live.link.state === 'unauthorized'}
  <Banner kind="bad" testid="banner.unauthorized">
    <span>
      Not authorized. Open the link that onceoverd printed at startup, including the part after <code>#token=</code>.
      You need to do this again after each restart.
    </span>
  </Banner>
{:else if place && away}
  <Banner kind="bad" testid="banner.away">
    <span class="num">
      {#if away.away}Not connected to {placeName(place)} since {at(away.since)}. Showing the last known state.{/if}
      <!-- A login error's text gives advice for the command line. The button replaces it. -->
      <Sentence text={away.password ? 'The password or token is missing or was rejected.' : away.text} />
    </span>
    {#if away.password}
      <button
        class="btn"
        type="button"
        data-testid="banner.away.password"
        onclick={() => askForPassword(place.address)}
      >
        Enter password…
      </button>
    {/if}
  </Banner>
{:else if broker?.state === 'portTaken'}
  <Banner kind="warn" testid="banner.port"><PortChoice port={broker.port} suggestion={broker.suggestion} /></Banner>
{:else if broker?.state === 'notListening'}
  <Banner kind="warn" testid="banner.notListening">
    <span>{broker.message} {broker.remedy}</span>
    <button class="btn" type="button" data-testid="port.retry" onclick={() => perform({ type: 'retryPort' })}>
      Try again
    </button>
  </Banner>
{:else if trouble}
  <Banner kind="bad" testid="banner.storage">
    <span>
      The database is not writable: {trouble} Adds and worker acknowledgments will fail until this is fixed. You can still
      view data.
    </span>
    {#if shell}
      <button
        class="btn"
        type="button"
        onclick={() =>
          void shell.ask({ type: 'openDataFolder' }).catch((reason: Error) => toasts.error(reason.message))}
      >
        Open folder
      </button>
    {/if}
    <CopyButton text={diagnostics} what="the diagnostics" />
  </Banner>
{:else if broker?.state === 'failed'}
  <Banner kind="bad" testid="banner.failed">
    <span>{broker.message} {broker.remedy}</span>
    <CopyButton text={`${broker.message}\n${broker.remedy}`} what="the message" />
  </Banner>
{/if}
{#if !place && live.overview?.redis.warning && route.place.screen !== 'playground' && !dismissed.includes(live.overview.redis.warning)}
  {const warning = $derived(live.overview.redis.warning)}
  <Banner kind="warn" testid="banner.redis">
    <span><Sentence text={warning} /></span>
    <button class="btn" type="button" onclick={() => dismissed.push(warning)}>Dismiss</button>
  </Banner>
{/if}
{#if !place && live.overview?.demo && !['start', 'playground'].includes(route.place.screen)}
  <DemoBar demo={live.overview.demo} />
{/if}
{#if incomplete}
  <Banner kind="warn" testid="banner.incomplete"><span><Sentence text={incomplete} /></span></Banner>
{/if}
{#each notices as notice (nameOf(notice))}
  <Banner kind="warn" testid="banner.notice">
    <span>{at(notice.at)} {notice.text}</span>
    <button
      class="btn"
      type="button"
      data-testid="banner.notice.dismiss"
      onclick={() => dismissed.push(nameOf(notice))}
    >
      Dismiss
    </button>
  </Banner>
{/each}

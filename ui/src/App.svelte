<!-- @component The frame: header, navigation, one screen, footer, and the keyboard shortcuts that work everywhere. -->
<script lang="ts">
  import { onMount, untrack, type Component } from 'svelte';
  import AlertsPanel from './alerts/AlertsPanel.svelte';
  import { openAlerts } from './alerts/panel.svelte';
  import RemoteCodeDialog from './code/RemoteCodeDialog.svelte';
  import AllowDialog from './components/AllowDialog.svelte';
  import Announcer from './components/Announcer.svelte';
  import AppFooter from './components/AppFooter.svelte';
  import AppHeader from './components/AppHeader.svelte';
  import AppNav from './components/AppNav.svelte';
  import Banners from './components/Banners.svelte';
  import ClosingDialog from './components/ClosingDialog.svelte';
  import FailedPage from './components/FailedPage.svelte';
  import LeftAloneDialog from './components/LeftAloneDialog.svelte';
  import Palette from './components/Palette.svelte';
  import ShortcutsDialog from './components/ShortcutsDialog.svelte';
  import Toasts from './components/Toasts.svelte';
  import ComposerHost from './composer/ComposerHost.svelte';
  import ConnectionDialogs from './connections/ConnectionDialogs.svelte';
  import ConnectRoute from './connections/ConnectRoute.svelte';
  import { connectionDialogs, openConnectionDialog } from './connections/dialog.svelte';
  import NotConnected from './connections/NotConnected.svelte';
  import { startConnections } from './connections/open.svelte';
  import UnavailableScreen from './connections/UnavailableScreen.svelte';
  import Lazy from './controls/Lazy.svelte';
  import { recovery } from './adds/recovery.svelte';
  import RecoveryDialog from './adds/RecoveryDialog.svelte';
  import PlannedChangeDialog from './components/PlannedChangeDialog.svelte';
  import { plannedChange } from './lib/plannedChange.svelte';
  import JobChangeDialog from './jobs/JobChangeDialog.svelte';
  import { jobChange } from './jobs/jobChanges';
  import UnblockDialogs from './keys/UnblockDialogs.svelte';
  import { hasScreen, SCREEN_LETTERS, supports } from './lib/capabilities';
  import { composer, openComposer } from './lib/composer.svelte';
  import { pressOnCurrentRow } from './lib/currentRow.svelte';
  import { guardTextDirection } from './lib/bidi';
  import { live } from './lib/live.svelte';
  import { localLink } from './lib/localLink';
  import { colorOf, here, nameOf, places, savedConnection } from './lib/places.svelte';
  import {
    currentTarget,
    go,
    parsePlace,
    redirect,
    route,
    SCREENS,
    setParams,
    startRoute,
    type Screen,
  } from './lib/route.svelte';
  import { setSetting, settings } from './lib/settings.svelte';
  import { beginChord, endChord, inChord, isTyping, singleKey } from './lib/shortcuts';
  import { toasts } from './lib/toasts.svelte';
  import { presentation } from './playground/presentation.svelte';
  import Adds from './screens/Adds.svelte';
  import Jobs from './screens/Jobs.svelte';
  import Keys from './screens/Keys.svelte';

  const VIEWS: Partial<Record<Screen, Component>> = {
    adds: Adds,
    keys: Keys,
    jobs: Jobs,
    connect: ConnectRoute,
  };
  const LAZY_VIEWS: Partial<Record<Screen, () => Promise<{ default: Component }>>> = {
    start: () => import('./screens/Start.svelte'),
    queues: () => import('./screens/Queues.svelte'),
    schedules: () => import('./screens/Schedules.svelte'),
    clients: () => import('./screens/Clients.svelte'),
    history: () => import('./screens/History.svelte'),
    whatif: () => import('./screens/Rules.svelte'),
    playground: () => import('./screens/Playground.svelte'),
    settings: () => import('./screens/Settings.svelte'),
  };
  /** Screens that need no broker. */
  const BROKERLESS: Screen[] = ['settings', 'playground', 'connect'];

  let palette = $state(false);
  let shortcuts = $state(false);
  /** Whether the first screen has been chosen. */
  let settled = false;

  const at = $derived(route.place.at);
  const server = $derived(`${live.serverChanges} ${at}`);
  $effect(() => {
    if (!live.serverChanges) return;
    untrack(() => toasts.error(live.overview?.place?.warnings[0] ?? 'The server has changed.', null, currentTarget()));
  });
  const View = $derived(VIEWS[route.place.screen]);
  const load = $derived(LAZY_VIEWS[route.place.screen]);
  const connection = $derived(here());
  const broker = $derived(live.overview?.broker);
  const failed = $derived(
    broker?.state === 'failed' && live.connected && !BROKERLESS.includes(route.place.screen) ? broker : null,
  );

  onMount(() => {
    const last = SCREENS.find((screen) => screen === settings.lastScreen);
    const hasRoute = parsePlace(location.hash) !== null;
    const stops = [startRoute(last ?? 'start'), live.start(), guardTextDirection(document.documentElement)];
    void startConnections(hasRoute);
    // A second start of the program with the address of a place.
    const onAddress = () => void startConnections(false);
    addEventListener('onceover-place', onAddress);
    stops.push(() => removeEventListener('onceover-place', onAddress));
    return () => stops.forEach((stop) => stop());
  });

  $effect.pre(() => {
    void at;
    palette = false;
    untrack(() => live.move());
  });

  $effect.pre(() => {
    const local = at && live.home && localLink(route.place, live.home);
    if (local) untrack(() => redirect(local));
  });

  $effect(() => {
    const id = savedConnection(at ?? '')?.id ?? '';
    if (places.loaded) untrack(() => id !== settings.lastConnection && setSetting('lastConnection', id));
  });

  // Who sees only the window's title has to know as well.
  $effect(() => {
    const place = here();
    document.title = place ? `${nameOf(place)} · Onceover` : 'Onceover';
  });

  // Start is for a broker nobody ever connected to; once it is known that somebody did, Adds is the better beginning.
  $effect(() => {
    if (settled || !live.overview) return;
    settled = true;
    // The address names a place, or the user went to one meanwhile.
    if (parsePlace(location.hash)) return;
    if (!live.overview.everConnected && live.overview.counts.logged === 0) go('start');
    else if (!settings.lastScreen || settings.lastScreen === 'start') go('adds');
  });

  function keydown(event: KeyboardEvent) {
    const ctrl = event.ctrlKey || event.metaKey;
    if (ctrl && event.key.toLowerCase() === 'k') palette = !palette;
    else if (ctrl && event.key === ',') go('settings');
    else if (ctrl && event.key.toLowerCase() === 'o' && (places.allowed || !places.loaded)) connect();
    else if (palette || shortcuts || composer.open || event.defaultPrevented || inDialog(event.target)) return;
    else if (event.key === 'Escape' && !isTyping(event.target) && route.place.params.open)
      setParams({ open: '' }, true);
    else if (!(singleKey(event) && pressSingle(event.key)) && !pressInDrawer(event)) return;
    event.preventDefault();
  }

  /** While a drawer is open, its item's shortcuts work wherever the focus is. */
  function pressInDrawer(event: KeyboardEvent): boolean {
    return Boolean(route.place.params.open) && !isTyping(event.target) && pressOnCurrentRow(event);
  }

  function connect() {
    palette = false;
    if (!connectionDialogs.editor) openConnectionDialog();
  }

  /** Dialogs, menus and popovers handle their own key presses. */
  function inDialog(target: EventTarget | null): boolean {
    return (
      target instanceof Element &&
      target.closest('.popup, [role="dialog"], [role="alertdialog"], [role="menu"]') !== null
    );
  }

  function focusFilter() {
    const box = document.querySelector<HTMLInputElement>('[data-filter]');
    box?.focus();
    box?.select();
  }

  function pressSingle(key: string): boolean {
    if (inChord()) {
      endChord();
      const screen = SCREEN_LETTERS[key.toLowerCase()];
      if (screen && hasScreen(screen)) go(screen);
      return true;
    }
    switch (key) {
      case 'g':
      case 'G':
        beginChord();
        return true;
      case '/':
        focusFilter();
        return true;
      case 'l':
      case 'L':
        live.setPaused(!live.paused);
        return true;
      case '!':
        openAlerts();
        return true;
      case 'z':
      case 'Z':
        return toasts.undoLast();
      case 'n':
      case 'N':
        if (!live.readOnly && supports('addJobs')) openComposer();
        return true;
      case '?':
        shortcuts = true;
        return true;
      default:
        return false;
    }
  }
</script>

<svelte:window onkeydown={keydown} />

<div
  class={['frame', { remote: connection, narrow: settings.navCollapsed, presenting: presentation.on }]}
  style:--environment={connection ? `var(--${colorOf(connection)}-fill)` : undefined}
>
  {#if !presentation.on}
    <AppHeader onpalette={() => (palette = true)} />
    <AppNav />
  {/if}
  <main>
    <!-- Inside the frame: below it, even a hidden line would make the page higher than the window. -->
    <Announcer />
    <Banners />
    <div class="screen" data-testid="screen" data-screen={route.place.screen}>
      {#if failed}<FailedPage message={failed.message} remedy={failed.remedy} />
      {:else if live.closed && at && route.place.screen !== 'connect'}{#key at}<NotConnected address={at} />{/key}
      {:else if !hasScreen(route.place.screen)}<UnavailableScreen />
      {:else}
        {#key server}{#if load}<Lazy {load} />{:else}<View />{/if}{/key}
      {/if}
    </div>
  </main>
  {#if !presentation.on}<AppFooter onshortcuts={() => (shortcuts = true)} />{/if}
</div>
<!-- Whatever can send a request belongs to one connection. -->
{#key server}
  <Palette bind:open={palette} onshortcuts={() => (shortcuts = true)} />
  <ComposerHost />
  <RemoteCodeDialog />
  <LeftAloneDialog />
  {#key jobChange.pending}{#if jobChange.pending}<JobChangeDialog pending={jobChange.pending} />{/if}{/key}
  {#key recovery.pending}{#if recovery.pending}<RecoveryDialog pending={recovery.pending} />{/if}{/key}
  {#key plannedChange.pending}{#if plannedChange.pending}<PlannedChangeDialog
        pending={plannedChange.pending}
      />{/if}{/key}
  <UnblockDialogs />
  <AllowDialog />
  <AlertsPanel />
{/key}
<ConnectionDialogs />
<ShortcutsDialog bind:open={shortcuts} />
<ClosingDialog />
<Toasts />

<style>
  .frame {
    display: grid;
    grid-template: 48px minmax(0, 1fr) 30px / 176px minmax(0, 1fr);
    height: 100%;
  }
  .frame.narrow {
    grid-template-columns: 52px minmax(0, 1fr);
  }
  @media (max-width: 1099px) {
    .frame {
      grid-template-columns: 52px minmax(0, 1fr);
    }
  }
  .frame.presenting {
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
  }
  .remote {
    box-shadow: inset 0 3px var(--environment);
  }
  main {
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
    margin-right: var(--s2);
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: var(--r3);
    background: var(--bg1);
  }
  .remote main {
    border-color: color-mix(in srgb, var(--environment) 55%, var(--bg0));
  }
  .presenting main {
    margin: 0;
    border: 0;
    border-radius: 0;
  }
  .screen {
    position: relative;
    flex: 1;
    display: flex;
    min-width: 0;
    min-height: 0;
  }
</style>

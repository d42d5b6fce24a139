<!-- @component The Connections dialog: the saved connections, and a form for the selected one. -->
<script lang="ts">
  import { Dialog, DropdownMenu } from 'bits-ui';
  import { onMount, tick, untrack } from 'svelte';
  import type { SavedConnection } from '../bindings/SavedConnection';
  import Icon from '../components/Icon.svelte';
  import DialogStatus from '../controls/DialogStatus.svelte';
  import { visible } from '../lib/format';
  import { colorOf, goHome, places, savedConnection } from '../lib/places.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';
  import ConnectionForm from './ConnectionForm.svelte';
  import ConnectionSummary from './ConnectionSummary.svelte';
  import { connectionDialogs, type DialogStart } from './dialog.svelte';
  import { Draft } from './draft.svelte';
  import { ENVIRONMENTS } from './labels';
  import { messageOf, showConnection } from './open.svelte';
  import { loadSaved } from './saved';

  let { start }: { start: DialogStart } = $props();

  /** Every form that was shown, so that selecting another connection loses no input. */
  const drafts: Draft[] = [];
  let draft = $state.raw(untrack(() => firstDraft(start)));
  let form = $state<ReturnType<typeof ConnectionForm>>();
  let isDeleting = $state(false);
  let keepButton = $state<HTMLElement>();
  let notice = $state<string | null>(null);
  let isMounted = true;

  const saved = $derived(places.saved.find(({ id }) => id === draft.id));

  onMount(() => {
    if (places.allowed) void refresh();
    return () => (isMounted = false);
  });

  async function refresh(): Promise<void> {
    try {
      const { warning, persistent } = await loadSaved();
      notice =
        warning ?? (persistent ? null : 'This broker is ephemeral, so saved connections are deleted when it stops.');
    } catch (error) {
      notice = `Cannot load the saved connections. ${messageOf(error)}`;
    }
  }

  function firstDraft({ saved: address, text, error }: DialogStart): Draft {
    const first = draftFor(address === undefined ? undefined : (savedConnection(address) ?? places.saved[0]));
    if (text) first.editUrl(text, true);
    if (error) first.problem = { field: 'url', message: error };
    return first;
  }

  function draftFor(connection?: SavedConnection): Draft {
    const known = drafts.find(({ id }) => id === (connection?.id ?? null));
    if (known) return known;
    const created = new Draft(connection);
    drafts.push(created);
    return created;
  }

  async function select(next: Draft): Promise<void> {
    draft = next;
    isDeleting = false;
    await tick();
    if (next.id === null) form?.focus('url');
  }

  function duplicate(original: SavedConnection): void {
    const copy = new Draft({ ...original, name: `${original.name} copy`, inKeychain: false });
    copy.id = null;
    drafts.unshift(copy);
    draft = copy;
  }

  async function remove({ id, address }: SavedConnection): Promise<void> {
    try {
      const view = await theHost().rpc({ type: 'deleteConnection', id });
      await loadSaved();
      notice = view.warning;
    } catch (error) {
      toasts.error(messageOf(error));
      return;
    }
    if (address === currentTarget()) {
      // Switching closes dialogs, but this one stays open.
      const editor = start;
      goHome();
      connectionDialogs.editor = editor;
    }
    await select(draftFor(places.saved[0]));
    form?.focus('url');
  }

  async function test(): Promise<void> {
    await draft.test();
    form?.focusProblem();
  }

  async function save(connect: boolean): Promise<void> {
    const submitted = draft;
    const result = await submitted.save(connect);
    // The user may have moved on while a slow server was connecting.
    if (!isMounted || submitted !== draft) return;
    if (!result) return form?.focusProblem();
    close();
    if (result.opened) showConnection(result.opened);
    else toasts.done('Saved the connection.');
  }

  function close(): void {
    connectionDialogs.editor = null;
  }
</script>

<Dialog.Root
  open
  onOpenChange={() => {
    toasts.dismissDialogError();
    close();
  }}
>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content
      class="popup connection-editor"
      data-testid="connect.dialog"
      interactOutsideBehavior="ignore"
      onOpenAutoFocus={(event) => {
        event.preventDefault();
        form?.focus('url');
      }}
    >
      <div class="sidebar">
        <Dialog.Title level={2} class="text-lg connection-editor-title">Connections</Dialog.Title>
        <ul>
          {#each places.saved as connection (connection.id)}
            <li>
              <button
                class="item hstack"
                type="button"
                aria-current={connection.id === draft.id ? 'true' : undefined}
                data-testid="connect.recent"
                data-address={connection.address}
                data-name={connection.name}
                onclick={() => void select(draftFor(connection))}
              >
                <ConnectionSummary
                  tone={colorOf(connection)}
                  name={connection.name}
                  details="{connection.label} · {ENVIRONMENTS[connection.environment].label}"
                />
              </button>
            </li>
          {:else}
            <li class="note sub">No saved connections</li>
          {/each}
        </ul>
        {#if notice}<p class="note sub warn" role="status" data-testid="connect.notice">{notice}</p>{/if}
        <button class="btn ghost" type="button" data-testid="connect.new" onclick={() => void select(draftFor())}>
          <Icon name="plus" /> New connection
        </button>
      </div>
      <div class="main">
        <div class="bar ruled">
          <h3 class="text-lg grow cut">{saved ? visible(saved.name) : 'New connection'}</h3>
          {#if saved}
            <DropdownMenu.Root>
              <DropdownMenu.Trigger
                class="btn ghost icon"
                aria-label="Connection actions"
                data-testid="connect.actions"
              >
                <Icon name="dots" size={16} />
              </DropdownMenu.Trigger>
              <DropdownMenu.Portal>
                <DropdownMenu.Content
                  class="popup menu"
                  align="end"
                  sideOffset={4}
                  loop
                  onCloseAutoFocus={(event) => {
                    if (!isDeleting && draft.id !== null) return;
                    event.preventDefault();
                    if (isDeleting) keepButton?.focus();
                    else form?.focus('url');
                  }}
                >
                  <DropdownMenu.Item
                    class="menu-item"
                    data-testid="connect.duplicate"
                    onSelect={() => saved && duplicate(saved)}
                  >
                    <Icon name="copy" /> Duplicate
                  </DropdownMenu.Item>
                  <DropdownMenu.Item
                    class="menu-item bad"
                    data-testid="connect.delete"
                    onSelect={() => (isDeleting = true)}
                  >
                    <Icon name="trash" /> Delete connection…
                  </DropdownMenu.Item>
                </DropdownMenu.Content>
              </DropdownMenu.Portal>
            </DropdownMenu.Root>
          {/if}
          <Dialog.Close class="btn ghost icon" aria-label="Close"><Icon name="close" size={16} /></Dialog.Close>
        </div>
        {#key draft}<ConnectionForm bind:this={form} {draft} {saved} onsubmit={() => void save(true)} />{/key}
        <DialogStatus testid="connect.dialog" onleave={close} />
        <div class="footer hstack">
          {#if isDeleting && saved}
            <p class="grow" role="alert">
              Delete this connection{saved.inKeychain ? ' and its saved password' : ''}? The server is not changed.
            </p>
            <button
              class="btn ghost"
              type="button"
              bind:this={keepButton}
              onclick={() => {
                isDeleting = false;
                form?.focus('url');
              }}
            >
              Cancel
            </button>
            <button
              class="btn primary danger"
              type="button"
              data-testid="connect.delete.confirm"
              onclick={() => saved && void remove(saved)}
            >
              Delete connection
            </button>
          {:else}
            {const isBusy = $derived(draft.busy !== null)}
            <button class="btn" type="button" aria-disabled={isBusy} data-testid="connect.test" onclick={test}>
              {draft.busy === 'test' ? 'Testing…' : 'Test connection'}
            </button>
            <Dialog.Close class="btn ghost push" data-testid="connect.cancel">Cancel</Dialog.Close>
            <button
              class="btn"
              type="button"
              aria-disabled={isBusy}
              data-testid="connect.save"
              onclick={() => void save(false)}
            >
              Save
            </button>
            <button class="btn primary" form="connection-form" aria-disabled={isBusy} data-testid="connect.look">
              {draft.busy === 'connect' ? 'Connecting…' : 'Save and connect'}
            </button>
          {/if}
        </div>
      </div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  /* The height is fixed so that a message does not move the buttons under the pointer. */
  :global(.connection-editor) {
    position: fixed;
    top: 50%;
    left: 50%;
    display: flex;
    width: min(820px, 100vw - 32px);
    height: min(560px, 100vh - 32px);
    overflow: hidden;
    transform: translate(-50%, -50%);
  }
  :global(.connection-editor-title) {
    padding: 5px var(--s2) var(--s2);
  }
  .sidebar,
  .main {
    display: flex;
    flex-direction: column;
    min-width: 0;
  }
  .sidebar {
    flex: 0 0 min(244px, 30%);
    gap: 2px;
    padding: var(--s2);
    border-right: 1px solid var(--line);
    background: var(--bg2);
  }
  ul {
    flex: 1;
    overflow: auto;
  }
  .item {
    width: 100%;
    margin-bottom: 2px;
    padding: 5px var(--s2);
    border: 0;
    border-radius: var(--r2);
    background: none;
    text-align: left;
    cursor: pointer;
  }
  .item:hover {
    background: var(--hover);
  }
  .item[aria-current] {
    background: var(--sel);
  }
  .note {
    padding: var(--s1) var(--s2);
    overflow-wrap: anywhere;
  }
  .main {
    flex: 1;
  }
  .bar {
    padding-left: var(--s5);
  }
  .footer {
    flex: none;
    padding: 10px var(--s5);
    border-top: 1px solid var(--line);
    background: var(--bg2);
  }
  .primary {
    justify-content: center;
    min-width: 132px;
  }
</style>

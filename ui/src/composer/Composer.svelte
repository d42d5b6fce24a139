<!-- @component Writes an add and sends it, once or many times: a sheet at the right. Ctrl Enter sends, Esc closes, the draft
  stays, and a run goes on. -->
<script lang="ts">
  import { Dialog, Tabs } from 'bits-ui';
  import Icon from '../components/Icon.svelte';
  import { supports } from '../lib/capabilities';
  import { composer, type ComposerTab } from '../lib/composer.svelte';
  import { ask } from '../lib/live.svelte';
  import AddForm from './AddForm.svelte';
  import CodeTab from './CodeTab.svelte';
  import IfSent from './IfSent.svelte';
  import JsonTab from './JsonTab.svelte';
  import RunPill from './RunPill.svelte';
  import SendBar from './SendBar.svelte';

  const TABS: { id: ComposerTab; label: string }[] = [
    { id: 'form', label: 'Form' },
    { id: 'json', label: 'JSON' },
    { id: 'code', label: 'Code' },
  ];

  let bar = $state<SendBar>();
  let queues = $state.raw<string[]>([]);
  /** On a connection that takes no new adds, the composer only generates code. */
  const sends = $derived(supports('addJobs'));
  const tabs = $derived(TABS.filter((tab) => sends || tab.id !== 'json'));
  const title = $derived(
    !sends ? 'Write an add as code' : composer.draft.origin === null ? 'Add job' : `Replay #${composer.draft.origin}`,
  );

  $effect(() => {
    if (!composer.open) return;
    void ask({ type: 'queues' }).then(
      (found) => (queues = found.rows.map((queue) => queue.name)),
      // Without the list a name is typed.
      () => (queues = []),
    );
  });

  function begin(event: Event) {
    if (!composer.ready) return;
    event.preventDefault();
    bar?.begin();
  }

  function keydown(event: KeyboardEvent) {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    void bar?.send();
  }
</script>

<Dialog.Root bind:open={composer.open}>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="composer-sheet" data-testid="composer" onkeydown={keydown} onOpenAutoFocus={begin}>
      <header>
        <Dialog.Title level={2} class="dialog-title">{title}</Dialog.Title>
        <Dialog.Description class="sr"
          >{sends
            ? 'Add a job to a queue, as any client would.'
            : 'Generate a program that adds a job.'}</Dialog.Description
        >
        <Tabs.Root value={composer.tab} onValueChange={(tab) => (composer.tab = tab as ComposerTab)}>
          <Tabs.List class="tabs plain" aria-label="Editor view">
            {#each tabs as tab (tab.id)}
              <Tabs.Trigger value={tab.id} class="tab" data-testid="composer.tab.{tab.id}">{tab.label}</Tabs.Trigger>
            {/each}
          </Tabs.List>
        </Tabs.Root>
        <Dialog.Close
          class="btn bare"
          aria-label="Close"
          title="Close and keep the draft (Esc)"
          data-testid="composer.close"
        >
          <Icon name="close" />
        </Dialog.Close>
      </header>
      {#key composer.edition}
        <div class="body" class:fills={composer.tab !== 'form'}>
          {#if composer.tab === 'form'}
            <AddForm {queues} dataBytes={composer.dry?.dataBytes ?? null} />
          {:else if composer.tab === 'json'}<JsonTab />
          {:else}<CodeTab />{/if}
        </div>
      {/key}
      {#if sends}
        <IfSent />
        <RunPill />
        {#key composer.edition}<SendBar bind:this={bar} />{/key}
      {:else}
        {@const problem = composer.draft.queue ? Object.values(composer.problems)[0] : 'Enter a queue name.'}
        <footer>
          <span class={problem ? 'warn' : 't2'} role="status">{problem ?? 'Nothing is sent to the server.'}</span>
          <button
            class="btn primary"
            type="button"
            onclick={() => (composer.tab = composer.tab === 'form' ? 'code' : 'form')}
            >{composer.tab === 'form' ? 'Show code' : 'Edit add'}</button
          >
        </footer>
      {/if}
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>
{#if composer.run?.going && !composer.open}
  <div class="afloat"><RunPill /></div>
{/if}

<style>
  :global(.composer-sheet) {
    position: fixed;
    z-index: 35;
    top: 0;
    right: 0;
    bottom: 0;
    display: flex;
    flex-direction: column;
    width: min(640px, 100vw);
    border-left: 1px solid var(--line);
    background: var(--bg1);
  }
  :global(.composer-sheet .entry) {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    min-width: 0;
  }
  :global(.composer-sheet .entry.wide) {
    flex: 1 1 200px;
  }
  :global(.composer-sheet .entry.wide input) {
    flex: 1;
    min-width: 0;
  }
  :global(.composer-sheet .entry label) {
    color: var(--text2);
    white-space: nowrap;
  }
  :global(.composer-sheet .entry input) {
    min-height: 26px;
    padding: 3px 8px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
  }
  :global(.composer-sheet .entry input.wrong) {
    border-color: var(--rejected);
  }
  :global(.composer-sheet .entry .ms:empty) {
    display: none;
  }
  header {
    display: flex;
    align-items: center;
    gap: 16px;
    padding: 8px 12px 8px 16px;
    border-bottom: 1px solid var(--line);
  }
  header :global(.btn) {
    margin-left: auto;
  }
  footer {
    display: flex;
    align-items: center;
    justify-content: space-between;
    min-height: 44px;
    padding: 0 16px;
    border-top: 1px solid var(--line);
  }
  .body {
    flex: 1;
    min-height: 0;
    overflow: auto;
    padding: 12px 16px;
  }
  .body.fills {
    display: flex;
    flex-direction: column;
    gap: 8px;
  }
  .afloat {
    position: fixed;
    z-index: 30;
    right: 12px;
    bottom: 38px;
    width: min(420px, calc(100vw - 24px));
    border: 1px solid var(--line);
    border-radius: 8px;
    background: var(--bg1);
  }
</style>

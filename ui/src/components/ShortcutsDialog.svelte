<!-- @component Lists the keyboard shortcuts that work on the current connection. -->
<script lang="ts">
  import Modal from '../controls/Modal.svelte';
  import { settings } from '../lib/settings.svelte';
  import { availableShortcuts } from '../lib/shortcutList';

  let { open = $bindable(false) }: { open?: boolean } = $props();

  /** The words between the keys of a shortcut. */
  const SEPARATOR = / (then|or) /;

  let done = $state<HTMLElement>();
</script>

<Modal bind:open title="Keyboard shortcuts" testid="shortcuts" width={960} focus={() => done?.focus()}>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll the list) -->
  <div class="groups" role="group" aria-label="Shortcuts" tabindex="0">
    {#each availableShortcuts() as { title, shortcuts } (title)}
      <section>
        <h3>{title}</h3>
        <dl>
          {#each shortcuts as [keys, action] (keys)}
            <div class="hstack">
              <dt class="grow t2">{action}</dt>
              <dd class="sub">
                {#each keys.split(SEPARATOR) as part, index (index)}
                  {#if index % 2 === 0}<kbd>{part}</kbd>{:else}<span>{part}</span>{/if}
                {/each}
              </dd>
            </div>
          {/each}
        </dl>
      </section>
    {/each}
  </div>
  {#snippet footer()}
    <p class="t2 grow">
      {settings.singleKeys
        ? 'Single-key shortcuts are ignored while you type in a field. You can turn them off in Settings.'
        : 'Single-key shortcuts are off. Turn them on in Settings.'}
    </p>
    <button class="btn" type="button" bind:this={done} onclick={() => (open = false)}>Done</button>
  {/snippet}
</Modal>

<style>
  .groups {
    columns: 260px;
    column-gap: var(--s6);
    outline-offset: var(--s1);
  }
  section {
    padding-bottom: var(--s3);
    break-inside: avoid;
  }
  h3 {
    margin-bottom: var(--s1);
    padding-bottom: var(--s1);
    border-bottom: 1px solid var(--line);
  }
  .hstack {
    padding: 1px 0;
  }
  @media (max-height: 680px) {
    .hstack {
      padding: 0;
      line-height: 18px;
    }
  }
  dd {
    flex: none;
    display: flex;
    gap: var(--s1);
  }
  kbd {
    color: var(--text2);
  }
</style>

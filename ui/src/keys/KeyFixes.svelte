<!-- @component The fixes for a key or job ID that blocks adds, each with its effect, and the changes that prevent the problem. -->
<script lang="ts">
  import type { Diagnosis } from '../bindings/Diagnosis';
  import type { KeyDetail } from '../bindings/KeyDetail';
  import ConfirmPopover from '../components/ConfirmPopover.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import ReleasePopover from '../components/ReleasePopover.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { live } from '../lib/live.svelte';
  import { asking } from './keyActions.svelte';

  let { detail, diagnosis }: { detail: KeyDetail; diagnosis: Diagnosis } = $props();

  const JOB_FIXES = {
    remove: { verb: 'Remove job', request: 'removeJob', testid: 'keys.removeJob' },
    retry: { verb: 'Retry job', request: 'retryJob', testid: 'keys.retryJob' },
    'retry-child': { verb: 'Retry child', request: 'retryJob', testid: 'keys.retryChild' },
  } as const;
</script>

{#if diagnosis.fixes.length > 0}
  <ul class="fixes" data-testid="keys.fixes">
    {#each diagnosis.fixes as fix (fix.action)}
      <li data-action={fix.action}>
        {#if fix.action === 'release'}
          <ReleasePopover
            row={detail.row}
            preview={detail.release}
            bind:open={() => asking.what === 'release', (open) => (asking.what = open ? 'release' : null)}
          />
        {:else if !live.readOnly}
          {@const { verb, request, testid } = JOB_FIXES[fix.action]}
          {@const action = fix.action}
          <ConfirmPopover
            label="{verb}…"
            title={verb}
            {verb}
            {testid}
            danger={action === 'remove'}
            can={action === 'retry-child' ? undefined : detail.can.find((one) => one.action === action)}
            bind:open={() => asking.what === action, (open) => (asking.what = open ? action : null)}
            run={(send) => send({ type: request, id: fix.job })}
          >
            <p><Sentence text={fix.effect} /></p>
          </ConfirmPopover>
        {:else}<b>{JOB_FIXES[fix.action].verb}</b>{/if}
        <p class="t2" data-testid={fix.action === 'release' ? 'keys.preview' : undefined}>
          <Sentence text={fix.effect} />
        </p>
      </li>
    {/each}
  </ul>
{/if}
{#if diagnosis.prevention.length > 0}
  <h3>Prevention</h3>
  {#each diagnosis.prevention as change (change.code)}
    <div data-testid="keys.prevention">
      <p class="t2"><Sentence text={change.text} /></p>
      <div class="code"><code>{change.code}</code><CopyButton text={change.code} what="the change" /></div>
    </div>
  {/each}
{/if}

<style>
  .fixes {
    margin-top: 10px;
    border: 1px solid var(--line);
    border-radius: 8px;
  }
  li {
    padding: 8px 10px;
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  li > p {
    margin-top: 6px;
  }
  p,
  code {
    overflow-wrap: anywhere;
  }
  .code {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 8px;
    margin: 4px 0 8px;
    padding-left: 8px;
    border-radius: 6px;
    background: var(--bg2);
  }
</style>

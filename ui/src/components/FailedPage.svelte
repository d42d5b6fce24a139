<!-- @component The broker stopped by a fault: what happened, the last lines of its log, a report to copy, and a way on. The
  window survives its broker. -->
<script lang="ts">
  import { theHost } from '../platform';
  import { age, isoLocal } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import CopyButton from './CopyButton.svelte';
  import Icon from './Icon.svelte';

  let { message, remedy }: { message: string; remedy: string } = $props();

  const shell = theHost().shell;
  let log = $state<string[]>([]);
  let problem = $state<string | null>(null);
  let busy = $state(false);

  const overview = $derived(live.overview);
  const report = $derived(
    [
      `Onceover ${overview?.version ?? ''}, ${isoLocal(Date.now())}`,
      `data: ${overview?.dataFile ?? 'none'}, uptime: ${overview ? age(overview.now - overview.startedAt) : 'unknown'}`,
      message,
      '',
      ...log,
    ].join('\n'),
  );

  void shell?.ask({ type: 'log' }).then(
    (reply) => (log = reply.log),
    () => undefined,
  );

  async function restart() {
    busy = true;
    problem = null;
    try {
      await shell?.ask({ type: 'restart' });
      live.refreshAll();
    } catch (reason) {
      problem = reason instanceof Error ? reason.message : String(reason);
    }
    busy = false;
  }
</script>

<section class="page" data-testid="failed">
  <h1><span class="bad"><Icon name="warn" /></span> The broker has stopped</h1>
  <p class="said" role="alert">{message}</p>
  <p class="t2">{remedy}</p>
  {#if problem}<p class="bad gap" role="alert">{problem}</p>{/if}
  <div class="row-buttons gap">
    {#if shell}
      <button class="btn primary" type="button" disabled={busy} data-testid="failed.restart" onclick={restart}>
        Restart broker
      </button>
    {/if}
    <span class="pair"><CopyButton text={report} what="the report" testid="failed.copy" /> Copy report</span>
  </div>
  {#if log.length > 0}
    <h2>Recent log output</h2>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
    <pre class="mono" tabindex="0" data-testid="failed.log">{log.join('\n')}</pre>
  {/if}
</section>

<style>
  .said {
    margin: 10px 0 4px;
    overflow-wrap: anywhere;
  }
  h2 {
    margin: 20px 0 6px;
  }
  pre {
    max-width: none;
    max-height: 50vh;
    overflow: auto;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--bg1);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>

<!-- @component Takes a Redis URL and opens the Connections dialog with it. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { openConnectionDialog } from '../connections/dialog.svelte';

  const EXAMPLE_URL = 'redis://localhost:6379';

  let url = $state('');

  function connect(event: SubmitEvent): void {
    event.preventDefault();
    openConnectionDialog(url.trim());
    // The URL may contain a password.
    url = '';
  }
</script>

<section class="card" aria-labelledby="connect-title">
  <h2 id="connect-title">Connect to your BullMQ queues</h2>
  <p class="t2">Paste the Redis URL that your app uses.</p>
  <form class="hstack" onsubmit={connect}>
    <input
      class="field mono grow"
      aria-label="Redis URL"
      placeholder={EXAMPLE_URL}
      autocomplete="off"
      spellcheck="false"
      data-testid="start.url"
      bind:value={url}
    />
    <button class="btn" data-testid="start.elsewhere">Connect</button>
  </form>
  <p class="hstack sub"><Icon name="lock" />Connections are read-only by default.</p>
  <p class="sub">Bull, bunqueue and remote Onceover brokers work too.</p>
</section>

<style>
  section {
    display: flex;
    flex-direction: column;
    padding: var(--s4);
  }
  form {
    margin: 14px 0 var(--s2);
  }
</style>

<!-- @component Replaces a screen that the current connection cannot show, and says why. -->
<script lang="ts">
  import Sentence from '../components/Sentence.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import { SCREEN_LABELS, whyNoScreen } from '../lib/capabilities';
  import { visible } from '../lib/format';
  import { goHome, here } from '../lib/places.svelte';
  import { route } from '../lib/route.svelte';

  const screen = $derived(route.place.screen);
</script>

<EmptyState icon="info" title="The {SCREEN_LABELS[screen]} screen is not available on {visible(here()?.name ?? '')}">
  <p data-testid="screen.unavailable"><Sentence text={whyNoScreen(screen) ?? ''} /></p>
  <button class="btn" type="button" data-testid="screen.local" onclick={() => goHome(screen)}>
    Open on the local broker
  </button>
</EmptyState>

<!-- @component Takes the rule to the playground: on adds of the log, or on traffic that is made up. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import type { Scenario } from '../bindings/Scenario';
  import type { WhatIfQuery } from '../bindings/WhatIfQuery';
  import Icon from '../components/Icon.svelte';
  import { ask } from '../lib/live.svelte';
  import { go, watchPlace } from '../lib/route.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { play } from '../playground/play.svelte';
  import { underRule } from './rule';

  let { query }: { query: WhatIfQuery } = $props();

  let scenarios = $state.raw<Scenario[]>([]);

  async function load() {
    scenarios = await ask({ type: 'scenarios' }).then(
      (view) => view.scenarios,
      () => [],
    );
  }

  /** Plays the log's adds, or a scenario of ours under the same rule. */
  async function open(made?: Scenario) {
    const isStillHere = watchPlace();
    try {
      const logged = await ask({ type: 'whatIfScenario', ...query });
      const scenario = made ? underRule(made, logged) : logged;
      if (!isStillHere()) return;
      play.open(scenario);
      go('playground', { s: scenario.id });
    } catch (reason) {
      toasts.error(reason instanceof Error ? reason.message : String(reason));
    }
  }
</script>

<DropdownMenu.Root onOpenChange={(isOpen) => isOpen && void load()}>
  <DropdownMenu.Trigger class="btn ghost" title="Try the rule in the playground" data-testid="whatif.play">
    <Icon name="playground" size={16} />Open in Playground <Icon name="down" />
  </DropdownMenu.Trigger>
  <DropdownMenu.Portal>
    <DropdownMenu.Content class="popup menu" align="end" sideOffset={4} collisionPadding={8} loop>
      <DropdownMenu.Item class="menu-item" data-testid="whatif.play.log" onSelect={() => void open()}>
        <Icon name="adds" size={14} /><span>Recorded adds</span>
      </DropdownMenu.Item>
      <div class="menu-line"></div>
      <div class="menu-note t3">Sample scenarios</div>
      {#each scenarios as scenario (scenario.id)}
        <DropdownMenu.Item
          class="menu-item"
          data-testid="whatif.play.made"
          data-scenario={scenario.id}
          onSelect={() => void open(scenario)}
        >
          <Icon name="playground" size={14} /><span>{scenario.title}</span>
        </DropdownMenu.Item>
      {/each}
    </DropdownMenu.Content>
  </DropdownMenu.Portal>
</DropdownMenu.Root>

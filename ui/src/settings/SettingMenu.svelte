<!-- @component A button that opens a menu of commands. -->
<script lang="ts" module>
  export interface Command {
    label: string;
    testid: string;
    /** Whether the menu lists the command. */
    isOffered: boolean;
    run: () => unknown;
  }
</script>

<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import Icon from '../components/Icon.svelte';

  let { label, testid, commands }: { label: string; testid: string; commands: Command[] } = $props();
</script>

<DropdownMenu.Root>
  <DropdownMenu.Trigger class="btn" data-testid={testid}>{label}<Icon name="down" /></DropdownMenu.Trigger>
  <DropdownMenu.Portal>
    <DropdownMenu.Content class="popup menu" align="end" sideOffset={4} collisionPadding={8} loop>
      {#each commands.filter(({ isOffered }) => isOffered) as command (command.testid)}
        <DropdownMenu.Item class="menu-item" data-testid={command.testid} onSelect={() => command.run()}>
          {command.label}
        </DropdownMenu.Item>
      {/each}
    </DropdownMenu.Content>
  </DropdownMenu.Portal>
</DropdownMenu.Root>

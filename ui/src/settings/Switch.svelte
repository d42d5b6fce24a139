<!-- @component A switch that shows `checked`, so it does not move if the change is refused. -->
<script lang="ts">
  interface Props {
    checked: boolean;
    label: string;
    testid: string;
    disabled?: boolean;
    onchange: (checked: boolean) => void | Promise<void>;
  }
  let { checked, label, testid, disabled = false, onchange }: Props = $props();

  async function toggle(input: HTMLInputElement): Promise<void> {
    await onchange(input.checked);
    input.checked = checked;
  }
</script>

<input
  type="checkbox"
  role="switch"
  aria-label={label}
  {checked}
  {disabled}
  data-testid={testid}
  onchange={(event) => toggle(event.currentTarget)}
/>

<!-- @component A switch with its label and an optional hint. -->
<script lang="ts">
  interface Props {
    checked: boolean;
    label: string;
    /** The form field's name, which is also the end of its test ID. */
    name: string;
    hint?: string | null;
    disabled?: boolean;
    onchange: (checked: boolean) => void;
  }
  let { checked, label, name, hint = null, disabled = false, onchange }: Props = $props();
</script>

<label>
  <input
    type="checkbox"
    role="switch"
    {name}
    {checked}
    {disabled}
    data-testid="connect.{name}"
    onchange={(event) => onchange(event.currentTarget.checked)}
  />
  <span>
    <span class="medium">{label}</span>
    {#if hint}<span class="sub">{hint}</span>{/if}
  </span>
</label>

<style>
  label {
    display: flex;
    align-items: flex-start;
    gap: 10px;
    width: fit-content;
    padding: 2px 0;
  }
  label > span {
    display: grid;
    padding-top: 2px;
  }
</style>

<!-- @component An option that is on or off. -->
<script lang="ts">
  interface Props {
    label: string;
    name: string;
    checked: boolean;
    hint?: string;
    onchange: (checked: boolean) => void;
  }
  let { label, name, checked, hint = '', onchange }: Props = $props();
</script>

<label class="t2" title={hint || undefined}>
  <input
    type="checkbox"
    {checked}
    data-testid="composer.{name}"
    onchange={(event) => onchange(event.currentTarget.checked)}
  />
  {label}
</label>

<style>
  label {
    display: flex;
    align-items: center;
    gap: 2px;
    margin-left: -5px;
    cursor: pointer;
  }
</style>

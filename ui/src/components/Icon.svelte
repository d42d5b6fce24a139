<!-- @component An icon of the bundle. Decoration only: the word beside it carries the meaning. -->
<script lang="ts">
  import { ICONS, type IconName } from '../lib/icons';

  let { name, size = 14 }: { name: IconName; size?: number } = $props();
</script>

<svg
  width={size}
  height={size}
  viewBox="0 0 16 16"
  fill="none"
  stroke="currentColor"
  stroke-width={name === 'dots' ? 2.4 : 1.5}
  stroke-linecap="round"
  stroke-linejoin="round"
  aria-hidden="true"
>
  <path d={ICONS[name]} />
</svg>

<style>
  svg {
    flex: none;
    vertical-align: -2px;
  }
</style>

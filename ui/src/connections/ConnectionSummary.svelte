<!-- @component A connection in a list: a colored dot, its name and a line of details. -->
<script lang="ts">
  import type { Tone } from '../controls/tone';
  import { visible } from '../lib/format';

  let { tone, name, details }: { tone: Tone; name: string; details: string } = $props();
</script>

<i class="dot tone-{tone}"></i>
<span class="grow">
  <span class="line cut medium" title={visible(name)}>{visible(name)}</span>
  <span class="line cut sub" title={visible(details)}>{visible(details)}</span>
</span>

<style>
  .line {
    display: block;
  }
</style>

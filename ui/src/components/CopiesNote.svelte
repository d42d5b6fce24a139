<!-- @component Says in a preview which of the deleted jobs are saved. -->
<script lang="ts">
  import type { CopiesNote } from '../bindings/CopiesNote';

  let { note }: { note: CopiesNote | undefined } = $props();
</script>

{#if note}<span class={{ warn: note.isWarning }} data-testid="saved.note">{note.text}</span>{/if}

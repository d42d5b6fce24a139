<!-- @component Placeholder rows, shown if a table's first response takes longer than 150ms. -->
<script lang="ts">
  const ROWS = 8;
</script>

<div class="skeleton" aria-hidden="true">
  {#each { length: ROWS }, i (i)}<div><i style:width="{70 - ((i * 13) % 40)}%"></i></div>{/each}
</div>

<style>
  .skeleton {
    animation: show 0s 150ms both;
  }
  .skeleton div {
    display: flex;
    align-items: center;
    height: var(--row);
    padding: 0 var(--s4);
    border-bottom: 1px solid var(--line);
  }
  i {
    height: 8px;
    border-radius: var(--r1);
    background: var(--hover);
  }
  @keyframes show {
    from {
      visibility: hidden;
    }
  }
</style>

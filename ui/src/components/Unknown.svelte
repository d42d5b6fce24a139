<!-- @component Stands for a value that has not been read from the server, which must not look like zero. -->
<script lang="ts">
  const title = 'This value is not available from the server';
</script>

<span class="t3" {title} data-testid="unknown">unknown</span>

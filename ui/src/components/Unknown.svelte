<!-- @component Stands for a value that has not been read from the server, which must not look like zero. -->
<span class="t3" title="This value is not available from the server" data-testid="unknown">unknown</span>

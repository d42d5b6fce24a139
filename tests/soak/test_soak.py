"""Mixed traffic leaks no memory, disk space or file handles. `make soak` runs the same traffic for longer."""
from soak import soak


def test_no_leaks():
    assert soak.main([]) == 0, "See the captured output for the measurements."

"""List queries use the same number of instructions with 1,000 and 20,000 jobs."""
from budget import growth


def test_queries_do_not_grow():
    assert growth.main([]) == 0, "See the captured output for the measurements."

"""The compressed front end stays within its size limits."""
from budget import bundle


def test_within_size_limits():
    assert bundle.main() == 0, "See the captured output for the measurements."

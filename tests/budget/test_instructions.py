"""Each operation of the debug build stays within its budget in instructions.json. `instructions.py --renew` updates the budget."""
from budget import instructions


def test_within_budget():
    assert instructions.main([]) == 0, "See the captured output for the measurements."

import tidy


def test_dependency_rules_file_sizes_and_links():
    assert tidy.main() == 0

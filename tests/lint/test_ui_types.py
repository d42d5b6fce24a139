from lint.sources import assert_passes


def test_svelte_check():
    assert_passes("npm", "--prefix", "ui", "run", "--silent", "check")

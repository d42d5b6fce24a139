import pytest

from lint.sources import assert_passes


@pytest.mark.parametrize("manifest", ["Cargo.toml", "tests/sdk/rust/Cargo.toml"])
def test_rustfmt(manifest):
    assert_passes("cargo", "fmt", "--all", "--check", "--manifest-path", manifest)


def test_prettier():
    assert_passes("npm", "--prefix", "ui", "run", "--silent", "format:check", "--", "--cache", "--cache-strategy=content")

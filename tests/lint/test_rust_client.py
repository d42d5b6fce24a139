from kit.client_source import BUILD_FOLDER
from lint.sources import assert_passes


def test_clippy():
    """The programs that use the official Rust client are outside the workspace, so `cargo clippy` at the root does not check them."""
    manifest = "tests/sdk/rust/Cargo.toml"
    assert_passes("cargo", "clippy", "--quiet", "--locked", "--manifest-path", manifest, "--target-dir", BUILD_FOLDER, "--", "--deny", "warnings")

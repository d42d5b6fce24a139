"""Builds the Python wheel, with the executable for this system inside. Needs only the standard library."""
import argparse
import base64
import hashlib
import os
import platform
import re
import subprocess
import sys
import sysconfig
import tempfile
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
EXECUTABLE = "onceoverd.exe" if sys.platform == "win32" else "onceoverd"
METADATA = """\
Metadata-Version: 2.1
Name: onceover
Version: {version}
Summary: An in-memory job queue broker and pytest plugin: skip time, inject duplicates, and see every deduplication decision
License: MIT
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: >=3.10
Requires-Dist: time-machine>=2.13
"""


def platform_tag() -> str:
    # Python itself may be built for several architectures, but the executable is not.
    return f"macosx_11_0_{platform.machine()}" if sys.platform == "darwin" else re.sub(r"[-.]", "_", sysconfig.get_platform())


def without_symbols(executable: Path) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["strip", "-o", Path(folder, EXECUTABLE), executable], check=True)
        return Path(folder, EXECUTABLE).read_bytes()


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def build(executable: Path, output: Path, is_release: bool) -> Path:
    """Returns the path of the wheel. A debug build is large, so it loses its symbols and is not compressed."""
    version = re.findall(r'^version = "(.+)"$', (ROOT / "Cargo.toml").read_text(), re.MULTILINE)[0]
    tag, info = f"py3-none-{platform_tag()}", f"onceover-{version}.dist-info"
    files = {
        **{f"onceover/{path.name}": path.read_bytes() for path in sorted((HERE / "onceover").iterdir()) if path.suffix in (".py", ".typed")},
        f"onceover-{version}.data/scripts/{EXECUTABLE}": executable.read_bytes() if is_release else without_symbols(executable),
        f"{info}/LICENSE": (ROOT / "LICENSE").read_bytes(),
        f"{info}/METADATA": METADATA.format(version=version).encode(),
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: onceover\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(),
        f"{info}/entry_points.txt": b"[pytest11]\nonceover = onceover.plugin\n",
    }
    files[f"{info}/RECORD"] = ("".join(record_line(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()
    output.mkdir(parents=True, exist_ok=True)
    # The documented install command takes every wheel in the folder, so those of other versions must go.
    for old in output.glob("onceover-*.whl"):
        old.unlink()
    path = output / f"onceover-{version}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if name.endswith(EXECUTABLE) else 0o100644) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED if is_release else zipfile.ZIP_STORED)
    return path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="ONCEOVERD selects another executable.")
    parser.add_argument("profile", nargs="?", default="release")
    parser.add_argument("folder", nargs="?", type=Path, help="default: target/PROFILE/bundle/python")
    args = parser.parse_args()
    programs = Path(os.environ.get("CARGO_TARGET_DIR") or ROOT / "target", args.profile)
    executable = Path(os.environ.get("ONCEOVERD") or programs / EXECUTABLE)
    if not executable.is_file():
        sys.exit(f"Cannot find {executable}. Run 'make package-python' to build it.")
    print(build(executable, args.folder or programs / "bundle/python", args.profile == "release"))


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Limits the compressed size of the front end: all of `ui/dist`, and the files that are loaded at startup."""
import gzip
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from kit.broker import ROOT  # noqa: E402

LIMIT = 570 * 1000
STARTUP_LIMIT = 210 * 1000


def main():
    sizes = {}
    for folder, _, names in os.walk(os.path.join(ROOT, "ui", "dist")):
        for name in names:
            with open(os.path.join(folder, name), "rb") as file:
                sizes[name] = len(gzip.compress(file.read()))
    assert "index.html" in sizes, "the front end is not built"
    total = sum(sizes.values())
    for name, size in sorted(sizes.items(), key=lambda pair: -pair[1])[:5]:
        print(f"{size:>8,} {name}")
    print(f"{total:>8,} bytes of {LIMIT:,}")
    with open(os.path.join(ROOT, "ui", "dist", "index.html"), encoding="utf-8") as file:
        page = file.read()
    startup = sum(size for name, size in sizes.items() if name == "index.html" or name in page)
    print(f"{startup:>8,} bytes of {STARTUP_LIMIT:,} at startup")
    return 0 if total <= LIMIT and startup <= STARTUP_LIMIT else 1


if __name__ == "__main__":
    sys.exit(main())

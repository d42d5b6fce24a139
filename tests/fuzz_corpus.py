#!/usr/bin/env python3
"""Converts between a fuzz target's packed corpus, fuzz/corpus/TARGET.pack, and the directory that `cargo fuzz` uses, fuzz/corpus/TARGET.

A pack holds the number of inputs, then each input as its length followed by its bytes. Numbers are 32-bit big-endian integers.
Inputs are sorted and unique. An unpacked file's name starts with the input's index, which the replay test reports on failure.
"""
import argparse
import hashlib
import io
import sys
from pathlib import Path

FUZZ = Path(__file__).resolve().parent.parent / "fuzz"


def read_pack(path: Path) -> set[bytes]:
    stream = io.BytesIO(path.read_bytes())

    def take(size: int) -> bytes:
        data = stream.read(size)
        if len(data) != size:
            sys.exit(f"{path} is truncated. Restore it from Git.")
        return data

    def number() -> int:
        return int.from_bytes(take(4), "big")

    inputs = {take(number()) for _ in range(number())}
    if stream.read(1):
        sys.exit(f"{path} has data after its last input. Restore it from Git.")
    return inputs


def write_pack(path: Path, inputs: set[bytes]) -> None:
    records = (len(data).to_bytes(4, "big") + data for data in sorted(inputs))
    path.write_bytes(len(inputs).to_bytes(4, "big") + b"".join(records))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["unpack", "pack"])
    parser.add_argument("target", choices=sorted(path.stem for path in FUZZ.glob("targets/*.rs")))
    parser.add_argument("--replace", action="store_true", help="when packing, drop inputs that are not in the directory (after `cargo fuzz cmin`)")
    args = parser.parse_args()
    directory = FUZZ / "corpus" / args.target
    pack = directory.with_suffix(".pack")
    if args.action == "unpack":
        inputs = read_pack(pack)
        directory.mkdir(exist_ok=True)
        for index, data in enumerate(sorted(inputs)):
            (directory / f"{index:05}-{hashlib.sha1(data).hexdigest()}").write_bytes(data)
        print(f"Unpacked {len(inputs)} inputs to {directory}")
        return
    inputs = {path.read_bytes() for path in directory.glob("*")}
    if not inputs:
        sys.exit(f"{directory} has no inputs. Unpack the corpus first.")
    if pack.exists() and not args.replace:
        inputs |= read_pack(pack)
    write_pack(pack, inputs)
    print(f"Packed {len(inputs)} inputs into {pack}")


if __name__ == "__main__":
    main()

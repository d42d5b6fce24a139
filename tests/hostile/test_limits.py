"""The values in `docs/limits.md` are those of the source."""
import ast
import glob
import os
import re

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CONST = re.compile(r"^pub const (\w+): \w+ = ([^;{]+);", re.MULTILINE)
# Each row names its constant in an HTML comment, which readers do not see.
ROW = re.compile(r"^\|[^|]+\| ([\d.,]+) ?(KiB|MiB|s)? \|[^|]+<!-- (\w+) --> \|$", re.MULTILINE)
UNITS = {"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "s": 1}


def constants():
    texts = {}
    for crate in ("engine", "wire", "store", "broker", "http"):
        for path in glob.glob(os.path.join(ROOT, "crates", crate, "src", "**", "*.rs"), recursive=True):
            with open(path, encoding="utf-8") as file:
                texts.update(CONST.findall(file.read()))
    return texts


def value(texts, text):
    """A product of numbers, other constants and seconds."""
    factors = [factor.strip() for factor in text.split("*")]
    product = 1
    for factor in factors:
        seconds = re.fullmatch(r"Duration::from_secs\((\w+)\)", factor)
        factor = seconds[1] if seconds else factor
        product *= value(texts, texts[factor]) if factor in texts else ast.literal_eval(factor)
    return product


def test_documented_limits():
    with open(os.path.join(ROOT, "docs", "limits.md"), encoding="utf-8") as file:
        rows = ROW.findall(file.read())
    texts, wrong = constants(), []
    for number, unit, name in rows:
        told = float(number.replace(",", "")) * UNITS[unit]
        real = value(texts, texts[name]) if name in texts else None
        if told != real:
            wrong.append(f"docs/limits.md says that {name} is {told:.0f}; the source says {real}")
    assert wrong == []
    assert len(rows) >= 30

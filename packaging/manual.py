#!/usr/bin/env python3
"""Writes the manual page of a program from its --help: `manual.py PROGRAM` prints it for man(1)."""
import os
import re
import subprocess
import sys

# A name, indented unless what it means stands behind it.
ENTRY = re.compile(r"(?=Usage:| |.*\S  )(?:Usage:)? *(\S+(?: \S+)*)(?:  +(\S.*))?$")


def help_of(*command):
    """The lines of a help text, without the first, which names the program."""
    text = subprocess.run([*command, "--help"], capture_output=True, text=True, check=True).stdout
    first, _, rest = text.partition("\n")
    return first, rest.strip("\n").splitlines()


def escape(text):
    """Text that man takes as it is, also at the beginning of a line."""
    return re.sub(r"^([.'])", r"\\&\1", text.replace("\\", r"\e").replace("-", r"\-"))


def paragraphs(lines):
    """Entries as such, and everything else as text that flows."""
    entry_at = None
    for line in lines:
        indent = len(line) - len(line.lstrip())
        found = ENTRY.match(line)
        if not line:
            entry_at = None
            yield ".PP"
        elif found and (entry_at is None or indent <= entry_at):
            entry_at = 7 if line.startswith("Usage:") else indent
            yield f".TP\n.B {escape(found[1])}"
            yield from [escape(found[2])] if found[2] else []
        else:
            yield escape(line.strip())


def manual(program):
    name = os.path.basename(program)
    (title, lines), version = help_of(program), subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout.split()[1]
    yield f'.TH {name.upper()} 1 "" "Onceover {version}"\n.SH NAME\n{escape(title)}\n.SH DESCRIPTION'
    yield from paragraphs(lines)
    if name == "onceoverd":
        title, lines = help_of(program, "keys")
        yield f".SH QUEUE COMMANDS\n{escape(title)}\n.PP"
        yield from paragraphs(lines)
    yield ".SH FILES\n.TP\n.B ~/.local/share/onceover/onceover.db\nThe default location of the database."


if __name__ == "__main__":
    print("\n".join(manual(sys.argv[1])))

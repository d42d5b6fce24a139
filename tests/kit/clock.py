"""A wall clock that a test can set, for a real broker."""
import os
import struct
import subprocess
import time

from .broker import Broker

HERE = os.path.dirname(os.path.abspath(__file__))
# A cron pattern that is due in about half a year.
NOT_DUE = f"0 0 1 {(time.gmtime().tm_mon + 5) % 12 + 1} *"


class Clock:
    """A broker's wall clock, as far as it is off."""

    def __init__(self, folder):
        self.file, self.library = os.path.join(folder, "clock"), os.path.join(folder, "clock.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", self.library, os.path.join(HERE, "clock.c")], check=True)
        self.set(0)

    def set(self, seconds):
        mode = "r+b" if os.path.exists(self.file) else "wb"
        with open(self.file, mode) as file:
            file.write(struct.pack("=q", seconds))

    def broker(self, ahead=0, **options):
        """A broker whose clock is ahead by so many seconds at first."""
        self.set(ahead)
        return Broker(env={"LD_PRELOAD": self.library, "CLOCK_FILE": self.file}, **options)

"""A stopped clock for a debug build of the broker."""


class FileClock:
    """A broker that is started with `env` reads its time from `file`."""

    def __init__(self, file, now_ms):
        self.file, self.env = file, {"ONCEOVER_TEST_CLOCK": str(file)}
        self.set(now_ms)

    def set(self, now_ms):
        """Replaces the file, so that the broker never reads half of a value."""
        self.now_ms, temporary = now_ms, self.file.with_suffix(".new")
        temporary.write_text(str(now_ms))
        temporary.replace(self.file)

"""What the black-box tests share: frames on the wire, a broker process, a list of named checks."""
import atexit
import os
import shutil
import signal
import sys
import tempfile

# A test that is told to end still ends what it has started; by default Python would just stop.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))

# Keeps the activity logs of everything that a test starts out of the user's home folder.
ACTIVITY_FOLDER = tempfile.mkdtemp(prefix="onceover-activity-")
atexit.register(shutil.rmtree, ACTIVITY_FOLDER, ignore_errors=True)
os.environ["ONCEOVER_ACTIVITY_LOG"] = os.path.join(ACTIVITY_FOLDER, "commands.jsonl")

"""What the black-box tests share: frames on the wire, a broker process, a page in a browser."""
import atexit
import os
import shutil
import signal
import tempfile

# A test that is told to end still ends what it has started; by default Python would just stop.
signal.signal(signal.SIGTERM, signal.default_int_handler)

# Keeps the activity logs and saved jobs of everything that a test starts out of the user's home folder.
ACTIVITY_FOLDER = tempfile.mkdtemp(prefix="onceover-activity-")
atexit.register(shutil.rmtree, ACTIVITY_FOLDER, ignore_errors=True)
os.environ["ONCEOVER_ACTIVITY_LOG"] = os.path.join(ACTIVITY_FOLDER, "commands.jsonl")
os.environ["ONCEOVER_SAVED_JOBS"] = os.path.join(ACTIVITY_FOLDER, "saved-jobs.db")

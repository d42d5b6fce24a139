"""Runs schemathesis against /openapi.json, with a fixed seed: `test_openapi.py [EXAMPLES_PER_OPERATION [SEED]]`."""
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from kit.broker import Broker, closed_port

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# Event streams never end.
ENDLESS = "^/events"


def main(examples="4", seed="1"):
    with Broker() as broker, broker.connect() as wire, closed_port() as port, tempfile.TemporaryDirectory() as folder:
        wire.call("PUSH", queue="0", data={}, uniqueKey="0", jobId="0")
        hooks = Path(__file__).resolve().with_name("openapi_hooks.py")
        env = {**os.environ, "SCHEMATHESIS_HOOKS": str(hooks), "WEBHOOK_URL": f"http://127.0.0.1:{port}/"}
        command = [
            sys.executable, "-m", "schemathesis.cli", "run", f"{broker.url}/openapi.json", "--url", broker.url, "--checks", CHECKS,
            "--exclude-path-regex", ENDLESS, "--phases", "fuzzing", "--max-examples", examples, "--seed", seed,
            "--generation-database", "none", "--suppress-health-check", "all", "--request-timeout", "120", "--warnings", "off", "--no-color",
        ]
        return broker.judge(subprocess.call(command, cwd=folder, env=env))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

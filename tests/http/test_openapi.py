"""Runs schemathesis against /openapi.json. OPENAPI_EXAMPLES sets the number of examples per operation, and OPENAPI_SEED the seed."""
import os
import subprocess
import sys
from pathlib import Path

from kit.broker import closed_port

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# Event streams never end.
ENDLESS = "^/events"


def test_generated_requests(broker, tmp_path):
    """generated requests get only the responses that /openapi.json documents"""
    examples, seed = os.environ.get("OPENAPI_EXAMPLES", "4"), os.environ.get("OPENAPI_SEED", "1")
    with broker.connect() as wire, closed_port() as port:
        wire.call("PUSH", queue="0", data={}, uniqueKey="0", jobId="0")
        hooks = Path(__file__).resolve().with_name("openapi_hooks.py")
        env = {**os.environ, "SCHEMATHESIS_HOOKS": str(hooks), "WEBHOOK_URL": f"http://127.0.0.1:{port}/"}
        command = [
            sys.executable, "-m", "schemathesis.cli", "run", f"{broker.url}/openapi.json", "--url", broker.url, "--checks", CHECKS,
            "--exclude-path-regex", ENDLESS, "--phases", "fuzzing", "--max-examples", examples, "--seed", seed,
            "--generation-database", "none", "--suppress-health-check", "all", "--request-timeout", "120", "--warnings", "off", "--no-color",
        ]
        assert subprocess.call(command, cwd=tmp_path, env=env) == 0

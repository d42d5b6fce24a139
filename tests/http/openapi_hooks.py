"""Keeps generated requests local and quick: webhooks get a closed loopback port, and long polls do not wait."""
import os

import schemathesis


@schemathesis.hook
def before_call(_context, case, _kwargs):
    if isinstance(case.body, dict) and "url" in case.body:
        case.body["url"] = os.environ["WEBHOOK_URL"]
    if case.path.endswith(("/pull", "/pull-batch", "/wait")) or case.path.startswith("/commands/"):
        case.body = {**case.body, "timeout": 0} if isinstance(case.body, dict) else {"timeout": 0}
        case.media_type = "application/json"
    if isinstance(case.query, dict):
        case.query.pop("timeout", None)

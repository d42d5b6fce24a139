"""The Rust client's own end-to-end tests, as published and unmodified. `test_rust.py` runs them against this broker.

The tests start a program named `bun` with the environment of a bunqueue server. Here that name is a script in front of
PATH which starts `onceoverd` instead, so whatever they prove, they prove of this broker. All of them have to pass, and
all of them have to run: a test that the client's authors add or drop shows as a difference from `SUITES`.
"""
import os

from kit.broker import NAMES, program

SUITES = {
    "connection_resilience": [
        "auth_timeout_and_lazy_reconnect_are_observable",
        "authentication_failure_is_typed_and_emits_an_error",
        "custom_ca_verifies_tls_and_a_different_ca_is_rejected",
        "worker_registration_is_visible_to_the_broker",
        "worker_retry_errors_are_sent_to_telemetry",
    ],
    "flow_rollback": ["chain_failure_rolls_back_jobs_created_before_the_error"],
    "hardening_e2e": [
        "concurrent_custom_id_retries_are_idempotent",
        "durable_job_survives_sigkill_and_client_reconnects",
        "generated_payloads_preserve_all_user_fields",
        "malformed_mutation_corpus_is_typed_and_connection_stays_healthy",
        "simultaneous_dequeues_lease_exactly_once",
        "spike_burst_recovers_without_loss",
    ],
    "realistic_e2e": ["concurrent_invoice_burst_preserves_every_persisted_result"],
}


def environment(folder):
    """Puts a `bun` that becomes the broker into the folder. The arguments name bunqueue's source, which is not here."""
    path = folder / "bun"
    # `exec`, because the tests kill the process they started.
    path.write_text(f'#!/bin/sh\nexec "{os.path.abspath(program())}"\n', encoding="utf-8")
    path.chmod(0o755)
    env = {key: value for key, value in os.environ.items() if key not in NAMES}
    return {**env, "PATH": f"{folder}{os.pathsep}{env['PATH']}", "TMPDIR": str(folder)}

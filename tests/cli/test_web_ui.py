"""`onceoverd ADDRESS` in a real browser."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import urllib.error
import urllib.request

import pytest
from playwright.sync_api import expect

from conformance.drivers import OnceoverLink
from kit.assertions import PATIENCE_S, same
from kit.broker import BARE_ENV, closed_port, program

REVERSED_QUEUE = "in\u202evoices"


@pytest.fixture
def page(browser):
    """A blank page. Each test starts the server that it opens."""
    return browser.new_context().new_page()


@pytest.fixture
def other(stack):
    return OnceoverLink(stack)


@contextlib.contextmanager
def serve(address, **env):
    """Yields the read-write link, the read-only link and all output, and checks that no temporary file is left."""
    with tempfile.TemporaryDirectory(prefix="onceover-test-") as folder, tempfile.TemporaryDirectory(prefix="onceover-test-") as home:
        process = subprocess.Popen([program(), address], env={**BARE_ENV, "HOME": home, "TMPDIR": folder, **env}, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True)
        try:
            output = ""
            while "connected to" not in output:
                line = process.stdout.readline()
                assert line, output
                output += line
            yield re.search(r"window at (\S+)", output)[1], re.search(r"only to look at (\S+)", output)[1], output
        finally:
            process.terminate()
            process.communicate(timeout=PATIENCE_S)
        same((process.returncode, os.listdir(folder)), (0, []))


def rpc(link, **request):
    """Returns the response, or the HTTP status of an error."""
    url, token = link.split("#token=")
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    try:
        with urllib.request.urlopen(urllib.request.Request(url + "rpc", json.dumps(request).encode(), headers), timeout=PATIENCE_S) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return error.code


def open_keys(page, link):
    page.goto("about:blank")
    page.goto(link)
    page.get_by_test_id("keys.row").wait_for()


def test_opens_connected(page, bullmq_server, other):
    """both links open on the server beside a running broker, show no password, and neutralize a reversed queue name"""
    bullmq_server.add(REVERSED_QUEUE, key="order")
    running = {"TCP_PORT": str(other.broker.port), "HTTP_PORT": str(other.port), "DATA_PATH": f"{other.broker.data}/onceover.db"}
    with serve(bullmq_server.address(), **running) as (link, read_only_link, output):
        for one in (read_only_link, link):
            open_keys(page, one)
            expect(page.get_by_test_id("header.place")).to_contain_text(str(bullmq_server.port))
            assert not re.search("a(%20| )token", output + page.evaluate("location.href + JSON.stringify(localStorage)")), output
        for screen in ("keys", "jobs"):
            page.evaluate("screen => location.hash = location.hash.replace(/[a-z]+(\\?.*)?$/, screen)", screen)
            page.get_by_test_id(f"{screen}.row").click()
            page.get_by_test_id(f"{screen}.drawer").get_by_role("link", name="in□voices").wait_for()
            assert "\u202e" not in page.evaluate("document.body.textContent + [...document.querySelectorAll('[title]')].map((one) => one.title)")
        page.reload()
        page.get_by_test_id("jobs.row").wait_for()

        at = rpc(read_only_link, type="places")["asked"]
        assert "revision" in rpc(read_only_link, type="look", at=at)
        same(rpc(read_only_link, type="allowChanges", allowed=True, forMs=None, at=at), 403)
        same(rpc(read_only_link, type="openPlace", address=f"bunqueue://127.0.0.1:{other.broker.port}", password=None), 403)


def test_link_as_address(page, other):
    """the address can be the link of another Onceover"""
    other.add("mail", key="order")
    with serve(other.address()) as (link, _, output):
        open_keys(page, link)
        assert other.secret not in output, output


def test_fails_at_once(bullmq_server):
    """a wrong password or port exits with code 1, without repeating the password"""
    with closed_port() as closed:
        for address in (bullmq_server.address(secret="s3cret"), bullmq_server.address(port=closed, secret="s3cret")):
            done = subprocess.run([program(), address], env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S)
            same((done.returncode, done.stdout, "s3cret" in done.stderr), (1, "", False))

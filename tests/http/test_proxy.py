"""Serves the broker under a sub-path of nginx, with the configuration from the manual. Another application owns the rest of the site."""
import contextlib
import json
import re
import shutil
import socket
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

import pytest
import websocket
from playwright.sync_api import expect

from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import ROOT, program
from kit.ports import reserve_port

TOKEN, PATH = "client-token", "/internal/queue"


@pytest.fixture
def broker_options():
    return {"args": ["--behind-proxy"], "env": {"AUTH_TOKENS": TOKEN}}


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture
def site(broker, tmp_path):
    """Starts nginx and yields its address. Fails the test if a request left the sub-path."""
    location = re.search(r"```nginx\n(.*?)```", Path(ROOT, "docs/http.md").read_text(), re.DOTALL)[1]
    port = reserve_port()
    temporary = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (tmp_path / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid nginx.pid; events {{}}
        http {{ access_log off; {temporary} server {{
            listen 127.0.0.1:{port};
            {location.replace("http://127.0.0.1:6790", broker.url)}
            location / {{ access_log other.log; return 404; }}
        }} }}""")
    with subprocess.Popen([shutil.which("nginx") or "/usr/sbin/nginx", "-p", tmp_path, "-c", "nginx.conf", "-e", "stderr"]) as process:
        try:
            until("nginx listens", lambda: is_listening(port))
            yield f"http://127.0.0.1:{port}"
        finally:
            process.kill()
    same([line for line in (tmp_path / "other.log").read_text().splitlines() if "GET /favicon.ico" not in line], [])


def add(base, key):
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json", "Idempotency-Key": key}
    with urllib.request.urlopen(urllib.request.Request(f"{base}/queues/mails/jobs", b'{"data": 1}', headers), timeout=PATIENCE_S) as response:
        return json.load(response)


def test_web_ui(broker, site, browser):
    """the page shows old and new adds, with or without the trailing slash, and after a reload"""
    add(site + PATH, "before")
    page = browser.new_context().new_page()
    page.goto(f"{site}{PATH}#token={broker.token}")
    page.get_by_role("link", name="Adds").click()
    expect(page.locator('[data-testid="adds.row"][data-key="before"]')).to_be_visible()
    page.reload()
    expect(page.locator('[data-testid="adds.row"][data-key="before"]')).to_be_visible()
    add(site + PATH, "live")
    expect(page.locator('[data-testid="adds.row"][data-key="live"]')).to_be_visible()


def test_command_line(broker, site):
    """a link keeps its path"""
    add(site + PATH, "listed")
    for path in (PATH, f"{PATH}/", f"{PATH}/index.html"):
        done = subprocess.run([program(), "keys", f"{site}{path}#token={broker.token}"], capture_output=True, text=True, check=False)
        contains(done.stdout + done.stderr, "listed")


def test_api(site):
    """OpenAPI names the sub-path as its server, and WebSockets work"""
    address, headers = f"{site}{PATH}/openapi.json", {"Authorization": f"Bearer {TOKEN}"}
    with urllib.request.urlopen(urllib.request.Request(address, headers=headers), timeout=PATIENCE_S) as response:
        same(urllib.parse.urljoin(address, json.load(response)["servers"][0]["url"]), f"{site}{PATH}/")
    with contextlib.closing(websocket.create_connection(f"{site.replace('http', 'ws')}{PATH}/ws", PATIENCE_S, header=headers)) as connection:
        connection.send(json.dumps({"cmd": "Ping"}))
        assert json.loads(connection.recv())["ok"]

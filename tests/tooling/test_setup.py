"""`scripts/setup` accepts the programs that a machine has, installs the others, or says how to."""
import shlex
import sys

import pytest

from kit.assertions import contains
from tooling.machine import PACKAGE_MANAGER, PYTHON

REDIS_6, REDIS_7, VALKEY = "echo Redis server v=6.0.16", "echo Redis server v=7.0.15", "echo Valkey server v=10.0.0"
# Runs the real version check, and fails any other call.
PYTHON_3_10 = f'{shlex.quote(sys.executable)} -c "import ensurepip, sys; sys.version_info = (3, 10, 12); $2"'


@pytest.mark.parametrize(("browser", "folder"), [
    ("google-chrome", "bin"), ("chromium", "bin"), ("chromium-browser", "bin"), ("headless_shell", "usr/lib64/chromium-browser"),
    ("Google Chrome", "Applications/Google Chrome.app/Contents/MacOS"),
])
def test_installed_programs_need_no_package_manager(machine, browser, folder):
    machine.add("redis-server", REDIS_6)
    paths = machine.add(browser, folder=folder), machine.add("valkey-server", VALKEY)
    machine.setup()
    assert (machine.find("browser"), machine.find("redis")) == paths
    assert machine.setup() == ""


@pytest.mark.parametrize(("variable", "name"), [("CHROMIUM", "browser"), ("REDIS_SERVER", "redis")])
def test_variables_select_programs(machine, variable, name):
    machine.add_package_manager("apt-get")
    variables = {"CHROMIUM": machine.add("browser", folder="my tools"), "REDIS_SERVER": machine.add("redis", REDIS_7, folder="my tools")}
    machine.setup(**variables)
    assert machine.find(name, **variables) == variables[variable]
    contains(machine.setup(code=2, **variables | {variable: "/missing"}), variable, "/missing")
    assert machine.calls("apt-get") == []


@pytest.mark.parametrize(("manager", "redis", "browser"), [("apt-get", "redis-server", "chromium-headless-shell"), ("dnf", "valkey", "chromium")])
def test_debian_and_fedora(machine, manager, redis, browser):
    machine.add_package_manager(manager)
    machine.offer(redis, "redis-server", REDIS_7, version="5:7.0.15-1")
    machine.offer(browser, browser)
    assert "Downloading" not in machine.setup()
    assert machine.calls("sudo")[-1].endswith(f" {redis} {browser}")


@pytest.mark.parametrize("is_new", [True, False])
@pytest.mark.parametrize(("folder", "calls"), [
    ("run/systemd/system", ["systemctl --quiet disable --now redis-server"]),
    ("run", ["update-rc.d redis-server disable", "invoke-rc.d --quiet redis-server stop"]),
])
def test_only_a_new_service_is_disabled(machine, is_new, folder, calls):
    (machine.home / folder).mkdir(parents=True)
    machine.add("redis-server" if not is_new else "cron", folder="etc/init.d")
    machine.add_package_manager("apt-get")
    machine.add("apt-get", PACKAGE_MANAGER + '; [ "$2" != install ] || true >"$HOME/etc/init.d/redis-server"')
    machine.offer("redis-server", "redis-server", REDIS_7, version="5:7.0.15-1")
    tools = ["systemctl", "update-rc.d", "invoke-rc.d"]
    for name in ["chromium", *tools]:
        machine.add(name)
    machine.setup()
    assert [call for tool in tools for call in machine.calls(tool)] == (calls if is_new else [])


def test_only_packaging_needs_the_tray_headers(machine):
    machine.add_package_manager("apt-get")
    machine.add("sudo", "exit 1")
    machine.add("pkg-config", "case $* in *appindicator*) exit 1 ;; esac")
    machine.setup("run")
    contains(machine.setup("package", code=1), "AppIndicator headers")


def test_ubuntu_downloads_a_browser_and_its_libraries(machine):
    machine.add_package_manager("apt-get")
    machine.add("chromium-browser", "echo requires the chromium snap; exit 1")
    machine.offer("redis-server", "redis-server", REDIS_7, version="5:7.0.15-1build2")
    machine.offer("download", "chrome-headless-shell", 'grep -q "^sudo .*install-deps" "$HOME/calls"')
    machine.setup()
    assert machine.find("browser").endswith("/download/chrome-headless-shell")
    assert machine.setup() == ""


def test_ubuntu_22_04_gets_a_newer_python_and_advice_for_redis(machine):
    machine.add_package_manager("apt-get")
    machine.add("google-chrome")
    machine.add("python3", PYTHON_3_10)
    machine.offer("python3-venv", "python3", PYTHON_3_10, version="3.10.6-1~22.04")
    machine.offer("python3.11-venv", "python3.11", PYTHON)
    machine.offer("redis-server", "redis-server", REDIS_6, version="5:6.0.16-1ubuntu1")
    contains(machine.setup(code=1), "Installing system packages: python3.11-venv\n", "Redis 7+", "Redis's apt repository")
    assert "python3.11 -m venv --clear target/venv" in machine.calls("python3.11")


def test_macos(machine):
    machine.add("uname", "echo Darwin")
    machine.add("python3", PYTHON_3_10)
    machine.add_package_manager("brew")
    machine.offer("python@3.13", "python3.13", PYTHON)
    machine.offer("redis", "redis-server", REDIS_7)
    machine.offer("download", "chrome-headless-shell")
    machine.setup()
    assert machine.calls("brew") == ["brew install python@3.13 redis"]
    assert machine.calls("sudo") + machine.calls("pkg-config") == []


@pytest.mark.parametrize("manager", [None, "apt-get", "dnf"])
def test_everything_that_cannot_be_installed_is_explained(machine, manager):
    if manager:
        machine.add_package_manager(manager)
    machine.add("sudo", "exit 1")
    machine.add("python3", PYTHON_3_10)
    contains(machine.setup(code=1), "Python 3.11", "apt install redis-server", "dnf install valkey", "brew install redis", "set CHROMIUM")
    assert len(machine.calls("sudo")) <= 1


def test_failed_downloads_fail_the_setup(machine):
    machine.add("redis-server", REDIS_7)
    contains(machine.setup(code=1), "Downloading Chromium", "brew install --cask google-chrome")
    machine.add("npm", "exit 1")
    for _ in range(2):
        contains(machine.setup("lint", code=1), "Cannot install the npm")


def test_each_mode_installs_only_what_it_needs(machine):
    assert machine.setup("run") == "Installing npm packages in ui\n"
    machine.add("redis-server", REDIS_7)
    machine.add("chromium")
    assert "frameworks" not in machine.setup("test")
    assert sorted(line.split()[-1] for line in machine.setup("lint").splitlines()) == ["tests/lint", "tests/requirements-lint.txt"]

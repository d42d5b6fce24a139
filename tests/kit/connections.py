"""Connects a page to a server through the Connections dialog."""

from typing import Any


def connect(stage: Any, address: str, name: str | None = None, environment: str | None = None, password: str | None = None) -> None:
    """Saves a new connection and waits until it is open. Without a name, an address that is already saved is just opened."""
    stage.see("header.places")
    stage.press("Control+o")
    stage.at("connect.address").fill(address)
    if password is not None:
        stage.at("connect.password").fill(password)
    if name is not None:
        stage.at("connect.name").fill(name)
    if environment is not None:
        stage.click(f"connect.environment.{environment}")
    stage.click("connect.look")
    stage.at("connect.address").wait_for(state="detached")
    stage.see("header.changes")


def show_switcher(stage: Any) -> None:
    """Opens the header's menu, with two saved connections. Saving does not contact these servers."""
    recent = [
        {"address": "rediss://ops@redis.shop.example:6380?cacert=/etc/redis/ca.pem&sni=redis.internal", "title": "", "production": True},
        {"address": "bunqueue://mail.shop.example:6789", "title": "", "production": False},
    ]
    stage.broker.rpc({"type": "importConnections", "connections": recent})
    stage.go("queues")
    stage.click("header.places")
    stage.see("places.recent")


def show_editor(stage: Any) -> None:
    """Opens the Connections dialog on a connection with TLS options."""
    show_switcher(stage)
    stage.click("places.manage")
    stage.click("connect.recent", name="redis.shop.example:6380")
    stage.see("connect.caFile")

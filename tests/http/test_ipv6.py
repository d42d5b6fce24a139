"""The broker on the IPv6 loopback address. Needs IPv6 on the loopback interface."""
import http.client
import socket

from kit.assertions import PATIENCE_S, same
from kit.rest import Client


def test_both_loopbacks(broker):
    """`localhost` may resolve to ::1 first, so the HTTP port and the client port also listen there"""
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            pass
    except OSError as error:
        raise AssertionError(f"this test needs IPv6 on the loopback interface, but cannot listen on ::1: {error}") from error
    client = Client(broker)
    connection = http.client.HTTPConnection("::1", client.place[1], timeout=PATIENCE_S)
    connection.request("GET", "/ready")
    same(connection.getresponse().status, 200)
    connection.close()
    with broker.connect(host="::1") as wire:
        same(wire.call("Ping")["ok"], True)

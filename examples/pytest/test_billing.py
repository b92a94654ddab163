import json
import pathlib
import subprocess
import sys

import pytest


@pytest.fixture(scope="session")
def billing(ottla):
    ottla.call("POST", "/topics", topics=["orders", "invoices", "rejected"])
    command = [sys.executable, pathlib.Path(__file__).with_name("billing.py")]
    with subprocess.Popen(command, env=ottla.env) as service:
        yield
        service.terminate()


@pytest.fixture(autouse=True)
def isolated(ottla, billing):
    ottla.call("DELETE", "/records")
    ottla.call("POST", "/topics/orders/consumers/wait", timeoutMs=30_000)


def test_an_order_is_billed(ottla):
    ottla.call("POST", "/topics/orders/records", records=[{"value": {"id": 2**62 + 1, "count": 2}}])
    [invoice] = ottla.call("POST", "/topics/invoices/records/wait")
    assert json.loads(invoice["value"]) == {"order": 2**62 + 1, "cents": 500}


def test_each_order_gets_an_invoice(ottla):
    orders = [{"value": {"id": number, "count": 1}} for number in (1, 2, 3)]
    ottla.call("POST", "/topics/orders/records", records=orders)
    invoices = ottla.call("POST", "/topics/invoices/records/wait", count=3)
    assert [json.loads(each["value"])["order"] for each in invoices] == [1, 2, 3]


def test_an_empty_order_is_not_billed(ottla):
    ottla.call("POST", "/topics/orders/records", records=[{"value": {"id": 4, "count": 0}}])
    ottla.call("POST", "/idle/wait")
    ottla.call("POST", "/topics/orders/consumers/wait")  # Without a group, only this shows a crash.
    assert ottla.call("GET", "/topics/invoices/records") == []

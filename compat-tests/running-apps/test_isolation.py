"""Tests the service in SERVICE, which writes an invoice for each order, and 400 ms later a mail."""
import json
import os
import subprocess
import uuid

import pytest


@pytest.fixture(scope="session")
def service(ottla):
    ottla.call("POST", "/topics", topics=["orders", "invoices", "mails"])
    variables = {**os.environ, "KAFKA_BROKERS": ottla.brokers}
    with subprocess.Popen(json.loads(os.environ["SERVICE"]), env=variables) as process:
        yield
        process.kill()


@pytest.fixture
def orders(ottla, service):
    ottla.call("DELETE", "/records", timeoutMs=60_000)
    ottla.call("POST", "/topics/orders/consumers/wait", timeoutMs=60_000)
    return [str(uuid.uuid4()) for _ in range(3)]


def values(ottla, topic, **options):
    found = ottla.call("POST", f"/topics/{topic}/records/wait", timeoutMs=60_000, **options)
    return [record["value"] for record in found]


# Each test reads the first mail, and ends while the handler owes another. So any order shows a leak.
def test_first_mail(ottla, orders):
    ottla.call("POST", "/topics/orders/records", records=orders)
    assert values(ottla, "mails")[0] == orders[0]


def test_all_invoices(ottla, orders):
    ottla.call("POST", "/topics/orders/records", records=orders[:2])
    assert values(ottla, "invoices", count=2) == orders[:2]
    assert values(ottla, "mails")[0] == orders[0]


def test_order_that_nobody_waits_for(ottla, orders):
    ottla.call("POST", "/topics/orders/records", records=orders[:1])
    assert values(ottla, "mails") == orders[:1]
    ottla.call("POST", "/topics/orders/records", records=orders[1:])

"""Tests the service in CELL, which writes an invoice for each order, and 400 ms later a mail.

It bills no order that begins with "free", and fails on "poison". It is wrong about gifts, which
should be free too.
"""
import json
import os
import subprocess
import uuid

import pytest
from confluent_kafka import Consumer, TopicPartition

CELL = json.loads(os.environ["CELL"])
PATIENT = {"timeoutMs": 180_000}


class WronglyBilled(Exception):
    pass


@pytest.fixture(scope="session")
def service(ottla):
    ottla.call("POST", "/topics", topics=["orders", "invoices", "mails"])
    if CELL["column"] == "a test that only writes":
        only_write(ottla)
    variables = {**os.environ, **CELL.get("variables", {}), "KAFKA_BROKERS": ottla.brokers}
    with subprocess.Popen(CELL["command"], env=variables) as process:
        try:
            if "toWait" in CELL:
                wait_for_consumer(ottla)
                require_advice(ottla, "POST", "/topics/orders/consumers/wait", CELL["toWait"])
            yield
        finally:
            process.kill()


@pytest.fixture
def orders(ottla, service):
    ottla.call("DELETE", "/records", **PATIENT)
    wait_for_consumer(ottla)
    return [str(uuid.uuid4()) for _ in range(3)]


def only_write(ottla):
    """The service has stopped with a committed offset, and a test leaves a record unread."""
    group = Consumer({"bootstrap.servers": ottla.brokers, "group.id": "billing"})
    group.commit(offsets=[TopicPartition("orders", 0, 0)], asynchronous=False)
    write(ottla, ["unread"])
    ottla.call("DELETE", "/records", **PATIENT)
    assert group.committed([TopicPartition("orders", 0)])[0].offset == 1
    group.close()


def wait_for_consumer(ottla):
    ottla.call("POST", "/topics/orders/consumers/wait", **CELL.get("toWait", {}), **PATIENT)


def require_advice(ottla, method, path, options):
    """Where a broker cannot know, the call fails and names the option that works."""
    [(name, value)] = options.items()
    with pytest.raises(AssertionError) as failure:
        ottla.call(method, path, timeoutMs=3_000)
    assert f"{name}: {json.dumps(value)}" in str(failure.value)


def write(ottla, records):
    ottla.call("POST", "/topics/orders/records", records=records)


def values(ottla, topic, **options):
    found = ottla.call("POST", f"/topics/{topic}/records/wait", **PATIENT, **options)
    return [record["value"] for record in found]


def require_no_mail(ottla, order):
    write(ottla, [order])
    ottla.call("POST", "/idle/wait", **PATIENT)
    if order in [record["value"] for record in ottla.call("GET", "/topics/mails/records")]:
        raise WronglyBilled(order)


# Each of these reads the first mail, and ends while the handler owes another. So any order of the
# tests shows a leak.
def test_no_leak_into_first_mail(ottla, orders):
    write(ottla, orders)
    assert values(ottla, "mails")[0] == orders[0]


def test_no_leak_into_invoices(ottla, orders):
    write(ottla, orders[:2])
    assert values(ottla, "invoices", count=2) == orders[:2]
    assert values(ottla, "mails")[0] == orders[0]


def test_no_leak_of_an_order_that_nobody_waits_for(ottla, orders):
    write(ottla, orders[:1])
    assert values(ottla, "mails") == orders[:1]
    write(ottla, orders[1:])


def test_free_order(ottla, orders):
    require_no_mail(ottla, f"free {orders[0]}")


@pytest.mark.xfail(raises=WronglyBilled, strict=True)
def test_wrong_application(ottla, orders):
    require_no_mail(ottla, f"gift {orders[0]}")


def test_after_a_handler_throws(ottla, orders):
    write(ottla, ["poison"])
    options = CELL.get("afterFailure", {})
    if options:
        require_advice(ottla, "DELETE", "/records", {"ignore": ["billing"]})
    ottla.call("DELETE", "/records", **options, **PATIENT)
    wait_for_consumer(ottla)
    write(ottla, orders[:1])
    assert values(ottla, "mails") == orders[:1]


def test_after_a_test_that_only_writes(ottla, orders):
    write(ottla, orders[:1])
    assert values(ottla, "mails") == orders[:1]

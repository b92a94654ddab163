"""Two consumers of different topics have the same group id, from the service's settings. Whenever
one of them starts or stops, the other one stands still.
After https://github.com/tulios/kafkajs/issues/1040
"""

from testing import names, poll, until


def start_notifier(test, notified):
    consumers = []
    for topic in ("orders", "refunds"):
        consumer = test.consumer({"group.id": f"notifier-{topic}" if test.mended else "notifier"})
        consumer.subscribe([topic])
        consumers.append(consumer)

    def step():
        for consumer in consumers:
            notified.update(record.value().decode() for record in poll(consumer))

    return step


def test(test):
    notified = set()
    orders, refunds = names("order", 5), names("refund", 5)
    test.send("orders", orders)
    test.send("refunds", refunds)
    notifier = start_notifier(test, notified)
    until("all are notified", lambda: notified == {*orders, *refunds}, notifier)

"""librdkafka retries by default, but is not idempotent by default. If a response is lost, an
invoice is stored twice. After https://github.com/confluentinc/librdkafka/issues/1958
"""

from testing import names


def start_invoicing(test):
    producer = test.producer({"enable.idempotence": True} if test.mended else {})

    def issue(invoice):
        producer.produce("invoices", key=invoice, value=invoice)
        producer.flush()

    return issue


def test(test):
    issue = start_invoicing(test)
    invoices = names("invoice", 20)
    for invoice in invoices:
        issue(invoice)
    stored = test.read("invoices", 20)
    assert len(set(stored)) == 20, f"stored twice: {stored}"
    assert stored == invoices

"""A mailer commits a record when it queues it, and sends the mails in batches. When it loses its
partitions it leaves the queue to their next owner, who starts behind those records.
After https://github.com/confluentinc/confluent-kafka-dotnet/issues/2395
"""

from testing import names, poll, until


def start_mailer(test, sent):
    queue = []
    consumer = test.consumer({"group.id": "mailer", "enable.auto.commit": False})
    consumer.subscribe(["mails"], on_revoke=lambda *_: queue.clear())

    def step():
        records = poll(consumer, seconds=1)
        queue.extend(records)
        if records and not test.mended:
            consumer.commit()
        if len(queue) == 10 or (queue and not records):
            sent.update(record.value().decode() for record in queue)
            queue.clear()
            if test.mended:
                consumer.commit()

    return step


def test(test):
    sent = set()
    mails = names("mail", 40)
    test.send("mails", mails)
    until("all mails are sent", lambda: sent == set(mails), start_mailer(test, sent))

"""Runs the tests that standard input names, all at once. `../workers.ts` describes the lines."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module

from testing import Test


def run(key, application, variant, brokers=None):
    outcome = "passed"
    try:
        with Test(brokers or os.environ["KAFKA_BROKERS"], variant == "mended") as test:
            application.test(test)
    except Exception as error:
        outcome = " ".join(repr(error).split())
    os.write(1, f"= {key} {outcome}\n".encode())
    return outcome == "passed"


with ThreadPoolExecutor(64) as threads:
    lines = (line.split() for line in sys.stdin)
    runs = [threads.submit(run, key, import_module(name), *rest) for key, name, *rest in lines]
sys.exit(0 if all(each.result() for each in runs) else 1)

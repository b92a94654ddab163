"""The side of jobs.ts in a program for Python."""
import logging
import os
import sys
import threading

logging.disable()


class Job:
    def __init__(self, name, servers, mode, group, topic):
        self.name, self.servers, self.mode, self.running = name, servers, mode, True
        self.group, self.topic = group, topic

    def say(self, *words):
        line = " ".join(map(str, [self.name, *words])).replace("\n", " ")
        os.write(1, f"{line}\n".encode())


def serve(run, last_word):
    """Calls `run` in a thread for each job, and prints `last_word` when it has returned."""

    def report(job):
        try:
            run(job)
            job.say(last_word)
        except Exception as error:
            job.say("error", repr(error))

    jobs = {}
    for verb, name, *rest in map(str.split, sys.stdin):
        if verb == "stop":
            jobs[name].running = False
        else:
            jobs[name] = Job(name, *rest)
            threading.Thread(target=report, args=[jobs[name]], daemon=True).start()

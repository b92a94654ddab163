"""kafka-connect-py and its command manage a sink for files. compat-tests/connect-api starts this."""

import json
import subprocess
import sys
from pathlib import Path

from checks import check, until
from kafka_connect import KafkaConnect
from requests import HTTPError

URL, SINK, FOLDER = sys.argv[1], json.loads(sys.argv[2]), Path(sys.argv[3])
NAME = "lines-to-lake"
connect = KafkaConnect(URL, auth="ann:secret")


def refusal(call):
    try:
        call()
    except HTTPError as error:
        return error.response.json()
    raise AssertionError("it was not refused")


def becomes(*states):
    """The states of the connector and of its tasks."""

    def has_them():
        status = connect.get_connector_status(NAME)
        return states == tuple(part["state"] for part in [status["connector"], *status["tasks"]])

    until(f"the states {states}", has_them)


def stored():
    return [json.loads(path.read_text()) for path in sorted(FOLDER.glob("lake/topics/lines/*/lines*.json"))]


@check("security", "the port asks for a login")
def _():
    for auth in [None, "ann:wrong", "bob:secret", "bob:"]:
        assert refusal(KafkaConnect(URL, auth=auth).list_connectors)["error_code"] == 401
    assert connect.get_cluster_info()["version"].startswith("4.")


@check("admin", "lists the plugins, and names an option that is not supported")
def _():
    assert SINK["connector.class"] in [plugin["class"] for plugin in connect.list_connector_plugins()]
    config = {**SINK, "name": NAME}
    assert connect.validate_connector_config("S3SinkConnector", config)["error_count"] == 0
    result = connect.validate_connector_config("S3SinkConnector", {**config, "flush.sise": 1})
    errors = [error for entry in result["configs"] for error in entry["value"]["errors"]]
    assert errors == ["flush.sise is not supported by S3SinkConnector; did you mean flush.size?"], errors


@check("admin", "creates a connector, and sees why its task has failed")
def _():
    failing = {**SINK, "value.converter": "JsonConverter"}
    assert connect.create_connector({"name": NAME, "config": failing})["name"] == NAME
    becomes("RUNNING", "FAILED")
    assert "JSON" in connect.get_connector_task_status(NAME, 0)["trace"]
    assert connect.list_connectors(expand="status")[NAME]["status"]["tasks"][0]["state"] == "FAILED"
    assert refusal(lambda: connect.create_connector({"name": NAME, "config": SINK}))["error_code"] == 409


@check("admin", "mends its config, gets it back as it was sent, and finds the records in files")
def _():
    connect.update_connector(NAME, SINK)
    assert connect.get_connector_config(NAME) == {**SINK, "name": NAME}
    becomes("RUNNING", "RUNNING")
    until("three files", lambda: len(stored()) == 3)
    assert stored() == ["one", "two", "three"], stored()
    until("its topic", lambda: connect.list_connector_topics(NAME) == {NAME: {"topics": ["lines"]}})
    assert [task["id"] for task in connect.list_connector_tasks(NAME)] == [{"connector": NAME, "task": 0}]


@check("admin", "pauses, resumes, restarts and stops it")
def _():
    connect.pause_connector(NAME)
    becomes("PAUSED", "PAUSED")
    connect.resume_connector(NAME)
    becomes("RUNNING", "RUNNING")
    assert connect.restart_connector(NAME, include_tasks=True)["tasks"][0]["state"] == "RESTARTING"
    becomes("RUNNING", "RUNNING")
    connect.stop_connector(NAME)
    becomes("STOPPED")
    assert stored() == ["one", "two", "three"], stored()


@check("admin", "its command line lists and deletes it")
def _():
    def kc(*words):
        program = [sys.executable, "-c", "from kafka_connect.cli import cli; cli()"]
        return subprocess.check_output([*program, "--url", URL, "--auth", "ann:secret", *words], text=True)

    assert json.loads(kc("list")) == [NAME]
    kc("delete", NAME)
    assert refusal(lambda: connect.get_connector(NAME))["message"] == f"Connector {NAME} not found"

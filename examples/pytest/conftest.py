import base64
import json
import re
import subprocess
import sys
import urllib.error
import urllib.request

import pytest

# This program prints its variables and waits, so the broker ends with pytest, even after a crash.
HOLD = "import json, os; print(json.dumps(dict(os.environ))); os.read(0, 1)"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Ottla:
    def __init__(self, env):
        admin_url = env["OTTLA_ADMIN_URL"]
        scheme, login, place = re.fullmatch("(.*?://)(?:(.*)@)?(.*)", admin_url).groups("")
        self.env, self.brokers, self.admin_url = env, env["KAFKA_BROKERS"], scheme + place
        self.headers = {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"}

    def call(self, method, path, **body):
        data = json.dumps(body).encode() if body else None
        url = f"{self.admin_url}/v1/test{path}"
        request = urllib.request.Request(url, data, self.headers, method=method)
        try:
            with HTTP.open(request) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{method} {path}: {json.load(error)['error']}") from None


@pytest.fixture(scope="session")
def ottla():
    command = ["ottla", "run", "--dev", "--admin-port", "0", "--", sys.executable, "-uc", HOLD]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        variables = run.stdout.readline()
        assert variables, "ottla has not started"
        yield Ottla(json.loads(variables))
    assert run.returncode == 0, "ottla has failed"

package billing

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
)

type Ottla struct {
	// SchemaRegistryURL is empty without the options --with registry.
	Brokers, AdminURL, SchemaRegistryURL string
	io.Closer
}

// StartOttla starts a broker, which ends at Close or with this process, even after a crash.
func StartOttla(options ...string) (ottla Ottla) {
	hold := []string{"--dev", "--admin-port", "0", "--", "sh", "-c", "echo $KAFKA_BROKERS $OTTLA_ADMIN_URL $SCHEMA_REGISTRY_URL; cat"}
	run := exec.Command("ottla", append(append([]string{"run"}, options...), hold...)...)
	run.Stderr = os.Stderr
	ottla.Closer = must(run.StdinPipe())
	output := must(run.StdoutPipe())
	must(0, run.Start())
	line := must(bufio.NewReader(output).ReadString('\n'))
	fmt.Sscan(line, &ottla.Brokers, &ottla.AdminURL, &ottla.SchemaRegistryURL)
	go run.Wait()
	return ottla
}

// Call sends JSON to the admin port, and returns the records in the response, if it has any.
func (ottla Ottla) Call(t testing.TB, method, path, body string) (records []struct{ Key, Value string }) {
	t.Helper()
	if text := ottla.send(t, method, path, body); text[0] == '[' {
		must(0, json.Unmarshal(text, &records))
	}
	return records
}

// AddFault adds a fault rule, and returns the path of the wait until it has fired.
func (ottla Ottla) AddFault(t testing.TB, rule string) string {
	t.Helper()
	var added struct{ Rule int }
	must(0, json.Unmarshal(ottla.send(t, "POST", "/faults", rule), &added))
	return fmt.Sprintf("/faults/%d/wait", added.Rule)
}

func (ottla Ottla) send(t testing.TB, method, path, body string) []byte {
	t.Helper()
	request := must(http.NewRequest(method, ottla.AdminURL+"/v1/test"+path, strings.NewReader(body)))
	response := must(http.DefaultClient.Do(request))
	defer response.Body.Close()
	text := must(io.ReadAll(response.Body))
	if response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s", method, path, text)
	}
	return text
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

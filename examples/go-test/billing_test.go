package billing

import (
	"context"
	"testing"
)

var ottla Ottla

func TestMain(m *testing.M) {
	ottla = StartOttla("--topic", "orders", "--topic", "invoices", "--topic", "rejected")
	go func() { must(0, Run(context.Background(), ottla.Brokers)) }()
	m.Run()
}

func isolate(t *testing.T) {
	ottla.Call(t, "DELETE", "/records", "")
	ottla.Call(t, "POST", "/topics/orders/consumers/wait", `{"timeoutMs": 30000}`)
}

func TestAnOrderIsBilled(t *testing.T) {
	isolate(t)
	ottla.Call(t, "POST", "/topics/orders/records", `{"records": [{"value": {"id": 9007199254740993, "count": 2}}]}`)
	invoices := ottla.Call(t, "POST", "/topics/invoices/records/wait", "")
	if invoices[0].Value != `{"order":9007199254740993,"cents":500}` {
		t.Errorf("got %v", invoices)
	}
}

func TestEachOrderGetsAnInvoice(t *testing.T) {
	isolate(t)
	ottla.Call(t, "POST", "/topics/orders/records", `{"records": [{"value": {"id": 1, "count": 1}}, {"value": {"id": 2, "count": 1}}]}`)
	invoices := ottla.Call(t, "POST", "/topics/invoices/records/wait", `{"count": 2}`)
	if len(invoices) != 2 || invoices[1].Value != `{"order":2,"cents":250}` {
		t.Errorf("got %v", invoices)
	}
}

func TestAnEmptyOrderIsNotBilled(t *testing.T) {
	isolate(t)
	ottla.Call(t, "POST", "/topics/orders/records", `{"records": [{"value": {"id": 4, "count": 0}}]}`)
	ottla.Call(t, "POST", "/idle/wait", "")
	if invoices := ottla.Call(t, "GET", "/topics/invoices/records", ""); len(invoices) > 0 {
		t.Errorf("got %v", invoices)
	}
}

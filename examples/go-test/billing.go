// Package billing writes an invoice for each order, or rejects it.
package billing

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Run handles orders until the context ends. The client has its default settings.
func Run(ctx context.Context, brokers string) error {
	seeds := kgo.SeedBrokers(strings.Split(brokers, ",")...)
	client, err := kgo.NewClient(seeds, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		for _, record := range client.PollFetches(ctx).Records() {
			if err := client.ProduceSync(ctx, answerTo(record.Value)).FirstErr(); err != nil {
				return err
			}
		}
	}
	return nil
}

func answerTo(value []byte) *kgo.Record {
	var order struct{ ID, Count int64 }
	if json.Unmarshal(value, &order) != nil || order.Count <= 0 {
		return &kgo.Record{Topic: "rejected", Value: value}
	}
	invoice := fmt.Appendf(nil, `{"order":%d,"cents":%d}`, order.ID, 250*order.Count)
	return &kgo.Record{Topic: "invoices", Value: invoice}
}

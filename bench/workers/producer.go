package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes = 100
	idPrefix    = `{"id": `
	// Gives all IDs ten digits.
	idBase = 1_000_000_000
)

// payload is JSON in the form that PostgreSQL prints, so that pgmq returns the same bytes.
func payload(id int) []byte {
	start := fmt.Sprintf(`%s%d, "text": "`, idPrefix, idBase+id)
	return []byte(start + strings.Repeat("x", recordBytes-len(start)-2) + `"}`)
}

func payloads(first, end int) []string {
	values := make([]string, 0, end-first)
	for id := first; id < end; id++ {
		values = append(values, string(payload(id)))
	}
	return values
}

func idOf(value []byte) int {
	if len(value) != recordBytes {
		check(fmt.Errorf("unexpected record: %q", value))
	}
	return must(strconv.Atoi(string(value[len(idPrefix):][:10]))) - idBase
}

// A producer numbers its records from 0. It has no client if the queue is not a topic.
type producer struct {
	client  *kgo.Client
	count   int
	batches int
}

func newProducer() *producer {
	if *bootstrap == "" {
		return &producer{}
	}
	return &producer{client: must(kgo.NewClient(
		kgo.SeedBrokers(*bootstrap),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ManualFlushing(),
	))}
}

func (producer *producer) fill(count int) {
	if producer.client == nil {
		fillPgmq(producer.count, count)
		producer.count += count
		return
	}
	for end := producer.count + count*recordsPerCounted(); producer.count < end; {
		for range *partitions {
			producer.addBatch(min(batchRecords, end-producer.count))
		}
		producer.flush()
	}
}

// addBatch buffers records for the next partition in turn.
func (producer *producer) addBatch(records int) {
	for range records {
		record := &kgo.Record{Topic: *topic, Partition: int32(producer.batches % *partitions), Value: payload(producer.count)}
		applyMix(record, producer.count)
		producer.client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { check(err) })
		producer.count++
	}
	producer.batches++
}

func (producer *producer) flush() {
	check(producer.client.Flush(context.Background()))
}

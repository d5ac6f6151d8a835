package main

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes = 100
	tick        = 2 * time.Millisecond
	// Limits the memory of one step while the producer is behind its schedule.
	maxStep = 10_000
)

// A producer stamps each record with the time at which it was due, so that a blocked producer adds to the latency.
type producer struct {
	client *kgo.Client

	mutex sync.Mutex
	rate  int64
	start time.Time
	// Since start.
	sent int64
	// At earlier rates, and the part of the total that takeOffered has returned.
	offeredBefore, reported int64
}

func newProducer() *producer {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(*bootstrap),
		kgo.ProducerLinger(5*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(200_000),
	)
	check(err)
	producer := &producer{client: client, start: time.Now()}
	go func() {
		for {
			if producer.step() < maxStep {
				time.Sleep(tick)
			}
		}
	}()
	return producer
}

func (producer *producer) due() int64 {
	return time.Since(producer.start).Microseconds() * producer.rate / 1e6
}

func (producer *producer) step() int64 {
	producer.mutex.Lock()
	first, start, rate := producer.sent, producer.start, producer.rate
	count := min(producer.due()-first, maxStep)
	producer.sent += count
	producer.mutex.Unlock()
	records, values := make([]kgo.Record, count), make([]byte, count*recordBytes)
	now := time.Now()
	for index := range count {
		record := &records[index]
		record.Topic, record.Timestamp, record.Value = *expiring, now, values[index*recordBytes:][:recordBytes]
		if (first+index)%*share == 0 {
			record.Topic = *permanent
		}
		binary.BigEndian.PutUint64(record.Value, uint64(start.UnixMicro()+(first+index)*1e6/rate))
		producer.client.Produce(context.Background(), record, delivered)
	}
	return count
}

func delivered(_ *kgo.Record, err error) {
	check(err)
}

// setRate abandons the records that are due but unsent.
func (producer *producer) setRate(rate int64) {
	producer.mutex.Lock()
	defer producer.mutex.Unlock()
	producer.offeredBefore += producer.sent
	producer.rate, producer.start, producer.sent = rate, time.Now(), 0
}

func (producer *producer) takeOffered() int64 {
	producer.mutex.Lock()
	defer producer.mutex.Unlock()
	offered := producer.offeredBefore + producer.due() - producer.reported
	producer.reported += offered
	return offered
}

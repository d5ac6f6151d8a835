package main

import (
	"log"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The values of -mix. The priority and the key of a record follow from its ID.
const (
	plain = "plain"
	// 70, 20 and 10 percent are in the default bands. These are their weights, so no band runs empty early.
	priorities = "priorities"
	manyKeys   = "keys"
	// Only one record in hotKeyPeriod does not have the hot key.
	hotKey = "hot-key"
	// The same records, but those with the hot key are not counted.
	otherKeys = "other-keys"

	hotKeyPeriod = 10
)

func isKeyed() bool {
	return *mix == manyKeys || *mix == hotKey || *mix == otherKeys
}

// recordsPerCounted converts the counts of commands and results to records.
func recordsPerCounted() int {
	if *mix == otherKeys {
		return hotKeyPeriod
	}
	return 1
}

func isCounted(id int) bool {
	return id%recordsPerCounted() == 0
}

// keyOf also returns the ID of the key's previous record, which is negative for its first.
func keyOf(id int) (key, previous int) {
	switch {
	case *mix == manyKeys:
		return id % *keys, id - *keys
	case id%hotKeyPeriod == 0:
		return id / hotKeyPeriod % *keys, id - hotKeyPeriod**keys
	case id%hotKeyPeriod == 1:
		return *keys, id - 2
	default:
		return *keys, id - 1
	}
}

func applyMix(record *kgo.Record, id int) {
	switch {
	case isKeyed():
		key, _ := keyOf(id)
		record.Key, record.Partition = []byte(strconv.Itoa(key)), int32(key%*partitions)
	case *mix == priorities:
		record.Headers = []kgo.RecordHeader{{Key: "pgqueue.priority", Value: []byte{"1151181511"[id%10]}}}
	case *mix != plain:
		log.Fatalf("unknown mix: %s", *mix)
	}
}

// checkOrder fails unless an earlier call has received the previous record of each key.
func checkOrder(ids []int, seen []bool) {
	for _, id := range ids {
		if key, previous := keyOf(id); previous >= 0 && (previous >= len(seen) || !seen[previous]) {
			log.Fatalf("record %d of key %d was received before record %d was finished", id, key, previous)
		}
	}
}

// Fills one queue and runs pools of workers on it. Every pool receives every record.
//
//	workers -topic NAME -workers N [-database URL] [-bootstrap HOST:PORT -partitions N] [-mix NAME -keys N] [-producers N]
//
// Without -bootstrap, the queue belongs to pgmq or River. A pool is named after its kind: pgmq, river, sql, share or
// consumer. Each line of standard input is a command, and the program prints a JSON object when the command has
// finished. Any failure ends the program, including a record that one pool receives twice or out of its key's order.
//
//	fill COUNT               adds records, in batches of 100
//	open POOL                connects the workers of a pool
//	ready POOL               waits until the pool's group is stable
//	take POOL COUNT PER_CALL receives and acknowledges at least COUNT records
//	drain POOL               receives all remaining records
//	average POOL             reports the rate of all takes and drains since the previous average
//	ping POOL COUNT          produces single records to the waiting pool and measures their latency
//	path POOL COUNT PER_CALL RATE
//	                         enqueues jobs from SQL while the pool works; the only measurement for River
//	flow RATE                starts producing RATE records per second, which all pools receive
//	stop                     ends the flow
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	batchRecords = 100
	waitTimeout  = 5 * time.Minute
)

var (
	bootstrap  = flag.String("bootstrap", "", "the Kafka address")
	database   = flag.String("database", "", "the PostgreSQL URL")
	topic      = flag.String("topic", "", "an empty topic or pgmq queue")
	partitions = flag.Int("partitions", 1, "the topic's partition count")
	workers    = flag.Int("workers", 1, "the number of workers in each pool")
	producers  = flag.Int("producers", 1, "the number of producers of the path command")
	mix        = flag.String("mix", plain, "the priorities and keys of a topic's records; see mix.go")
	keys       = flag.Int("keys", 1, "the number of keys, without the hot key")
)

type result map[string]float64

func main() {
	flag.Parse()
	producer := newProducer()
	pools := map[string]*pool{}
	var stopFlow func() result
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		number := func(index int) int { return must(strconv.Atoi(words[index])) }
		response := result{}
		switch words[0] {
		case "fill":
			producer.fill(number(1))
		case "open":
			pools[words[1]] = newPool(words[1])
		case "ready":
			if words[1] == "share" {
				waitFor("a stable share group", func() bool { return isStable(producer.client) })
			}
		case "take":
			response = pools[words[1]].take(number(2), number(3))
		case "drain":
			pools[words[1]].drain(producer.count)
		case "average":
			response = pools[words[1]].average()
		case "ping":
			response = ping(producer, pools[words[1]], number(2))
		case "path":
			response = path(producer, pools[words[1]], number(2), number(3), number(4))
		case "flow":
			stopFlow = flow(producer, pools, number(1))
		case "stop":
			response = stopFlow()
		default:
			log.Fatalf("unknown command: %s", words[0])
		}
		check(json.NewEncoder(os.Stdout).Encode(response))
	}
}

func waitFor(description string, condition func() bool) {
	for deadline := time.Now().Add(waitTimeout); !condition(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			log.Fatalf("timed out waiting for %s", description)
		}
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

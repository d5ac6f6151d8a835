package main

import (
	"bufio"
	"encoding/json"
	"io"
	"sync"
	"time"
)

var programStart = time.Now()

func now() time.Duration {
	return time.Since(programStart)
}

// event is one line of the event file. Times are in seconds since the start of the program.
type event struct {
	// Kind is started, heartbeat, assigned, revoked, lost, first-record or record.
	Kind       string  `json:"kind"`
	Member     int     `json:"member"`
	At         float64 `json:"at"`
	Partitions []int32 `json:"partitions,omitempty"`
	Sent       float64 `json:"sent,omitempty"`
}

type eventLog struct {
	mutex  sync.Mutex
	output *bufio.Writer
	// The send times of the records that no member has received yet. A send time identifies its record.
	pending map[time.Duration]bool
}

func newEventLog(output io.Writer) *eventLog {
	return &eventLog{output: bufio.NewWriter(output), pending: map[time.Duration]bool{}}
}

func (l *eventLog) add(entry event) {
	entry.At = now().Seconds()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	check(json.NewEncoder(l.output).Encode(entry))
}

func (l *eventLog) produced(sent time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.pending[sent] = true
}

// received logs only the first delivery of a record.
func (l *eventLog) received(member int, sent time.Duration) {
	l.mutex.Lock()
	isFirst := l.pending[sent]
	delete(l.pending, sent)
	l.mutex.Unlock()
	if isFirst {
		l.add(event{Kind: "record", Member: member, Sent: sent.Seconds()})
	}
}

func (l *eventLog) allDelivered() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return len(l.pending) == 0
}

func (l *eventLog) flush() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	check(l.output.Flush())
}

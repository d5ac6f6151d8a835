// Runs the members of one KIP-848 consumer group and a producer in one process, so that they share a clock.
//
//	members BOOTSTRAP TOPIC PARTITIONS EVENT_FILE
//
// The group has the name of the topic. Each line of standard input is a command. When the command has finished, the
// program prints the current time, in seconds since its start. Any failure ends the program.
//
//	start         starts a member; members are numbered from 0
//	stop          closes the most recently started member
//	heartbeat N   makes member N send a heartbeat now, which restarts its heartbeat interval
//	stable        waits until the group is Stable and its members own all partitions
//	first-record  waits until the most recently started member has received a record
//	produce RATE  starts producing RATE records per second, spread evenly over the partitions
//	drain         stops producing, and waits until every record has been received
//	time          does nothing
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	waitTimeout  = 2 * time.Minute
	pollInterval = 250 * time.Millisecond
)

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: members BOOTSTRAP TOPIC PARTITIONS EVENT_FILE")
	}
	bootstrap, topic, partitions := os.Args[1], os.Args[2], must(strconv.Atoi(os.Args[3]))
	events := newEventLog(must(os.Create(os.Args[4])))
	group := newGroup(bootstrap, topic, partitions, events)
	stopProducer := func() {}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		switch command, argument, _ := strings.Cut(input.Text(), " "); command {
		case "start":
			group.start()
		case "stop":
			group.stop()
		case "heartbeat":
			group.members[must(strconv.Atoi(argument))].client.ForceRebalance()
		case "stable":
			waitFor("a stable group", group.isStable)
		case "first-record":
			waitFor("the new member's first record", group.newest().hasRecord.Load)
		case "produce":
			stopProducer = produce(bootstrap, topic, partitions, must(strconv.Atoi(argument)), events)
		case "drain":
			stopProducer()
			waitFor("the delivery of all records", events.allDelivered)
		case "time":
		default:
			log.Fatalf("unknown command: %s", command)
		}
		events.flush()
		fmt.Println(now().Seconds())
	}
}

func waitFor(description string, condition func() bool) {
	for deadline := time.Now().Add(waitTimeout); !condition(); time.Sleep(pollInterval) {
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
		log.Fatal(err)
	}
}

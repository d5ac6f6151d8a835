// The clients of the sustained-rate and neighbour loads: one paced producer and two consumer groups.
//
// It reads one command per line and responds with one line of JSON, which covers the time since the previous response:
//
//	rate N    produce N records per second from now on
//	report    change nothing
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
)

var (
	bootstrap = flag.String("bootstrap", "", "the server's address")
	expiring  = flag.String("expiring", "", "the topic with a short retention")
	permanent = flag.String("permanent", "", "the topic that is kept forever")
	share     = flag.Int64("permanent-one-in", 100, "one of so many records goes to the permanent topic")
)

type report struct {
	// Records that were due, whether or not the producer could send them.
	Offered int64         `json:"offered"`
	Groups  []groupReport `json:"groups"`
}

func main() {
	flag.Parse()
	groups := []*group{newGroup("first"), newGroup("second")}
	for _, group := range groups {
		<-group.assigned
	}
	producer := newProducer()
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		var rate int64
		if _, err := fmt.Sscanf(commands.Text(), "rate %d", &rate); err == nil {
			producer.setRate(rate)
		} else if commands.Text() != "report" {
			log.Fatalf("unknown command: %s", commands.Text())
		}
		response := report{Offered: producer.takeOffered()}
		for _, group := range groups {
			response.Groups = append(response.Groups, group.takeReport())
		}
		check(json.NewEncoder(os.Stdout).Encode(response))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

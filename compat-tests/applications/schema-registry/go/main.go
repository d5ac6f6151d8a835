// Command go-client runs the operations of ../clients.py with franz-go: go-client BOOTSTRAP REGISTRY_URL.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

type request struct {
	Do, Format, Version, Topic, Message, Check string
	Value                                      json.RawMessage
	Count                                      int
}

// An operation is one request with the clients that run it.
type operation struct {
	request
	ctx       context.Context
	bootstrap string
	registry  *sr.Client
}

// check ends the operation with an error response.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func (op operation) run() (response map[string]any) {
	defer func() {
		if failure := recover(); failure != nil {
			response = map[string]any{"error": fmt.Sprint(failure)}
			var rejected *sr.ResponseError
			if err, ok := failure.(error); ok && errors.As(err, &rejected) {
				response["error"] = fmt.Sprintf("%s %s: %s", rejected.Method, rejected.URL, rejected.Raw)
				response["status"], response["code"] = rejected.StatusCode, rejected.ErrorCode
			}
		}
	}()
	var result any
	switch op.Do {
	case "write":
		op.write()
	case "read":
		result = op.read()
	case "admin":
		adminChecks[op.Check](op, op.Topic+"-value")
	default:
		panic("unknown operation " + op.Do)
	}
	return map[string]any{"result": result}
}

func main() {
	registry := must(sr.NewClient(sr.URLs(os.Args[2])))
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		op := operation{ctx: ctx, bootstrap: os.Args[1], registry: registry}
		check(input.Decode(&op.request))
		check(output.Encode(op.run()))
		cancel()
	}
}

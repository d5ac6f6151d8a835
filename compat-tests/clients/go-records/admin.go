package records

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// Question is one line of the verb admin: an operation and its arguments, which
// README.md explains.
type Question struct {
	Do         string   `json:"do"`
	Topic      string   `json:"topic"`
	Partitions int32    `json:"partitions"`
	Partition  int32    `json:"partition"`
	Offset     int64    `json:"offset"`
	Group      string   `json:"group"`
	ClientID   string   `json:"client_id"`
	User       string   `json:"user"`
	Names      []string `json:"names"`
	Delete     []string `json:"delete"`
	// Configs and Set hold strings, the Set of a quota numbers.
	Configs map[string]string `json:"configs"`
	Set     map[string]any    `json:"set"`
	At      any               `json:"at"`
}

// Timestamp is At as the ListOffsets API has it.
func (q Question) Timestamp() int64 {
	switch at := q.At.(type) {
	case float64:
		return int64(at)
	default:
		return map[any]int64{"earliest": -2, "latest": -1}[at]
	}
}

// Refused is an error with Kafka's code, or a nil Code where the client itself
// refuses bad input.
type Refused struct {
	Code *int16
}

func (r Refused) Error() string {
	return "refused"
}

// Operations are what an admin client of type C can do, by the names in README.md.
type Operations[C any] map[string]func(context.Context, C, Question) (any, error)

// Names is the list for the Capabilities.
func (o Operations[C]) Names() []string {
	return slices.Sorted(maps.Keys(o))
}

// Do answers one question.
func (o Operations[C]) Do(client C, question Question) (any, error) {
	operation, known := o[question.Do]
	if !known {
		return nil, fmt.Errorf("no operation %q", question.Do)
	}
	ctx, cancel := context.WithTimeout(context.Background(), StallTimeout)
	defer cancel()
	return operation(ctx, client, question)
}

// admin answers questions until the end of the input.
func admin(client Client, bootstrap string, in io.Reader, out io.Writer) error {
	ask, err := client.Admin(bootstrap)
	if err != nil {
		return err
	}
	questions, answers := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var question Question
		if err := questions.Decode(&question); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		result, err := ask(question)
		answer := map[string]any{"result": result}
		if refused := (Refused{}); errors.As(err, &refused) {
			answer = map[string]any{"error": refused.Code}
		} else if err != nil {
			return fmt.Errorf("%s: %w", question.Do, err)
		}
		if err := answers.Encode(answer); err != nil {
			return err
		}
	}
}

// Checks with porcupine whether histories are linearizable. Each line of the input is a history as JSON
// (history/src/json-lines.ts, with the operations in a list). Each line of the output is one word.
//
// The model is independent of the TypeScript code. It keeps the complete store of every revision, and copies it for
// each change.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeout = 60 * time.Second

func main() {
	lines := bufio.NewReaderSize(os.Stdin, 1<<20)
	answers := bufio.NewWriter(os.Stdout)
	defer answers.Flush()
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 1 {
			var recorded history
			if failure := json.Unmarshal(line, &recorded); failure != nil {
				fmt.Fprintln(os.Stderr, failure)
				os.Exit(2)
			}
			fmt.Fprintln(answers, judge(&recorded))
		}
		if err != nil {
			return
		}
	}
}

func judge(recorded *history) string {
	model := porcupine.Model{
		Init: func() any { return first(recorded.Start) },
		Step: func(before, input, _ any) (bool, any) {
			return step(before.(*state), input.(*operation))
		},
		Equal: func(a, b any) bool { return a.(*state).trace == b.(*state).trace },
		Hash:  func(a any) uint64 { return a.(*state).hash },
	}
	last := recorded.lastSeen()
	var operations []porcupine.Operation
	for i := range recorded.Operations {
		one := &recorded.Operations[i]
		if !one.matters(last) {
			continue
		}
		entry := porcupine.Operation{Input: one, Call: one.Invoke, Return: one.Return}
		if one.Result.Status == "unknown" {
			// The operation may take effect after all others. Then nobody sees it.
			entry.Return = math.MaxInt64
		}
		if one.Request.isSerializable() {
			entry.Call = math.MinInt64
		}
		operations = append(operations, entry)
	}
	switch porcupine.CheckOperationsTimeout(model, operations, timeout) {
	case porcupine.Ok:
		return "linearizable"
	case porcupine.Illegal:
		return "not-linearizable"
	default:
		return "unknown"
	}
}

// step returns whether an operation is possible next, and the state after it.
func step(before *state, one *operation) (bool, *state) {
	answer, refusal, after := before.run(&one.Request)
	switch one.Result.Status {
	case "unknown":
		return true, after
	case "failed":
		return refusal == one.Result.Error, before
	}
	if refusal != "" || after.revision != one.Result.Revision {
		return false, before
	}
	return answer.agrees(one.Result.Response, &one.Request), after
}

package programs

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// The history has only the texts of the user's own operations. The model needs their values.

// model has the values of the operations.
type model struct {
	mu     sync.Mutex
	values map[int]porcupine.Operation // by ID
}

// ownOperations is the part of a client for the operations of the model.
type ownOperations struct {
	isOnly  bool // It has no other operations.
	last    porcupine.Operation
	input   any // of the present operation
	encoded []byte
	pause   time.Duration // after the next unknown outcome
}

// A box lets gob send a value with its type.
type box struct{ Value any }

// encode returns an error unless the other process gets the same value.
func encode(value any) ([]byte, error) {
	var data bytes.Buffer
	if value == nil {
		return nil, errors.New("it is nil")
	}
	if err := gob.NewEncoder(&data).Encode(box{value}); err != nil {
		return nil, fmt.Errorf("%w. Export the fields of %T, and call gob.Register for it in an init function",
			err, value)
	}
	again, err := decode(data.Bytes())
	if err == nil && !reflect.DeepEqual(again, value) && describe(again) != describe(value) {
		err = fmt.Errorf("encoding/gob turns %+v into %+v. Export all fields, and use no pointer", value, again)
	}
	return data.Bytes(), err
}

func decode(data []byte) (value any, err error) {
	var b box
	err = gob.NewDecoder(bytes.NewReader(data)).Decode(&b)
	return b.Value, err
}

func describe(value any) string { return fmt.Sprintf("%+v", value) }

// do calls [programiface.Connection.Do] in the process of the clients.
func do(ctx context.Context, conn *programiface.Connection, encoded []byte) (result []byte, mistake string, err error) {
	input, err := decode(encoded)
	if err != nil {
		return nil, fmt.Sprint("the process of the clients cannot read an input of Program.Generate: ", err), nil
	}
	output, err := conn.Do(ctx, input)
	if err != nil {
		return nil, "", err
	}
	if result, err = encode(output); err != nil {
		mistake = fmt.Sprintf("Connection.Do has returned an output for %+v that cannot be sent: %v", input, err)
	}
	return result, mistake, nil
}

// drawOwn draws the next operation of a client.
func (cl *port) drawOwn() checker.Input {
	own := &cl.own
	own.last.ClientId = cl.ID
	if f := catch("Program.Generate", func() { own.input = cl.c.program.Generate(cl.Rand, own.last) }); f != nil {
		f.At = cl.c.Now()
		cl.c.FailWith(*f)
	}
	var err error
	if own.encoded, err = encode(own.input); err != nil {
		cl.c.Fail(rules.ContractProgram, fmt.Sprint("Program.Generate has returned an input that cannot be sent: ", err))
	}
	return checker.Input{Kind: checker.Do, Value: shorten(describe(own.input))}
}

// catch calls a function of the user, and returns a failure if it panics.
func catch(name string, call func()) (f *rules.Failure) {
	defer func() {
		if v := recover(); v != nil {
			stack := string(debug.Stack())
			f = &rules.Failure{
				Property: rules.ContractProgram, What: []string{fmt.Sprintf("%s panicked: %v", name, v)},
				Detail: stack, Places: bubble.Culprit(stack),
			}
		}
	}()
	call()
	return nil
}

// beginOwn keeps the input of an operation. A failure may end the run before its answer.
func (cl *port) beginOwn(id int) { cl.c.model.store(id, porcupine.Operation{Input: cl.own.input}) }

func (m *model) store(id int, op porcupine.Operation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.values[id] = op
}

// endOwn completes the answer to an operation. Each unknown outcome can double the work of Porcupine, so the client
// waits longer after each one.
func (cl *port) endOwn(id int, got reply, answer *clients.Answer) {
	own, election := &cl.own, cl.c.timing.Election
	own.last, own.encoded = porcupine.Operation{ClientId: cl.ID, Input: own.input}, nil
	switch answer.Outcome {
	case checker.Unknown:
		own.pause = min(max(2*own.pause, election/10), election)
		answer.Pause = own.pause
	case checker.Done:
		output, err := decode(got.Encoded)
		if got.Mistake == "" && err != nil {
			got.Mistake = fmt.Sprint("the test cannot read an output of Connection.Do: ", err)
		}
		if got.Mistake != "" {
			cl.c.Fail(rules.ContractProgram, got.Mistake)
		}
		own.last.Output, own.pause, answer.Output.Value = output, 0, shorten(describe(output))
		cl.c.model.store(id, own.last)
	}
}

// proveOwn requires an answer to an operation of the model. A history of errors is linearizable.
func (c *Programs) proveOwn(cl *port) {
	if c.program.Generate == nil {
		return
	}
	defer func() { cl.own.isOnly = false }()
	cl.own.isOnly = true
	if !cl.Retry(c.patience(), func() bool { return cl.putFirstKey(clients.AnyServer) }) {
		c.failLiveness(fmt.Sprintf("each Do has returned an error for %v after the faults stopped", c.patience()))
	}
}

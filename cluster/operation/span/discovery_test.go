package span

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// searchOp is a script that reads keys without declaring them. It does not notice a guess.
type searchOp struct {
	script func(get getter)
	keys   []object.KeyRef
	runs   int
}

// getter returns the value of a key. ok is false if the evaluation has to end.
type getter func(name string) (value string, ok bool)

func (op *searchOp) Reads() object.ReadSet { return object.ReadSet{Keys: op.keys, Open: true} }
func (op *searchOp) Needs() request.Needs  { return request.Needs{Discovery: op} }
func (*searchOp) Outcome() request.Outcome { return request.Outcome{} }
func (*searchOp) Programs() int            { return 0 }
func (op *searchOp) Forget()               { op.keys = nil }

func (op *searchOp) Eval(in *object.Input, v *object.View, _ *object.Mutation) {
	op.runs++
	op.script(func(name string) (string, bool) {
		at := slices.IndexFunc(op.keys, func(ref object.KeyRef) bool { return string(ref.Name) == name })
		if at < 0 {
			at, op.keys = len(op.keys), append(op.keys, keysOf(name)...)
			if err := in.Load(&object.ReadSet{Keys: op.keys}); err != nil && !errors.Is(err, object.ErrGuessed) {
				return "", false
			}
		}
		text, _ := v.Keys[at].Text()
		return string(text.AppendTo(nil)), true
	})
}

// search runs a script against the given calls and values, and returns the number of its evaluations.
func search(t *testing.T, calls string, values map[string]string, script func(getter)) int {
	t.Helper()
	h, tx, op := newScriptedHost(t, calls), transactionOf(nil), &searchOp{script: script}
	h.values, tx.Op = values, op
	if err := tx.Run(h); err != nil {
		t.Fatal(err)
	}
	return op.runs
}

func TestGuessedKeysShareARoundTrip(t *testing.T) {
	var a, b string
	runs := search(t, "lock 1, lock 2\n check! 1, check! 2", map[string]string{"r1": "a", "r2": "b"}, func(get getter) {
		a, _ = get("r1")
		b, _ = get("r2")
	})
	if runs != 2 || a+b != "ab" {
		t.Errorf("evaluation %d has read %q and %q", runs, a, b)
	}
}

func TestWrongGuessMayBeUnreachable(t *testing.T) {
	search(t, "lock 1, lock 2 = unavailable\n post release 1, release 2\n lock 1\n check! 1", map[string]string{"r1": "a"}, func(get getter) {
		if value, _ := get("r1"); value == "" {
			get("r2")
		}
	})
}

func TestLoopOnGuessesEnds(t *testing.T) {
	search(t, "lock 1\n check! 1", map[string]string{"r1-0": "a"}, func(get getter) {
		for i := range 2 * leastGuesses {
			if value, ok := get(fmt.Sprint("r1-", i)); value != "" || !ok {
				return
			}
		}
		t.Error("the evaluation guesses without end")
	})
}

func TestChainTakesFewEvaluations(t *testing.T) {
	const keys = 60
	next := map[string]string{}
	for i := range keys - 1 {
		next[fmt.Sprint("r1-", i)] = fmt.Sprint("r1-", i+1)
	}
	runs := search(t, strings.Repeat("lock 1\n", keys)+"check! 1", next, func(get getter) {
		for name := "r1-0"; name != ""; {
			name, _ = get(name)
		}
	})
	if runs > 7 {
		t.Errorf("%d evaluations for %d keys", runs, keys)
	}
}

// fieldsOp is a script that loads two fields of its key, one after the other.
type fieldsOp struct {
	searchOp
	fields  []object.ElementRef
	guessed []bool // by evaluation
}

func (op *fieldsOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: op.keys, Elements: op.fields, Open: true}
}

func (op *fieldsOp) Eval(in *object.Input, _ *object.View, _ *object.Mutation) {
	var err error
	for i := len(op.fields); i < 2 && err == nil; i++ {
		op.fields = append(op.fields, object.ElementRef{Sub: []byte{object.SubHashField, byte(i)}})
		err = in.Load(&object.ReadSet{Keys: op.keys, Elements: op.fields[i:]})
	}
	op.guessed = append(op.guessed, errors.Is(err, object.ErrGuessed))
}

// The first field is worth a round trip, and the second field is guessed.
func TestGuessedElementVoidsTheEvaluation(t *testing.T) {
	tx, op := transactionOf(nil), &fieldsOp{searchOp: searchOp{keys: keysOf("h1")}}
	tx.Op = op
	err := tx.Run(newScriptedHost(t, "lock 1\n lock 1\n lock 1\n check! 1"))
	if err != nil || !slices.Equal(op.guessed, []bool{true, false}) {
		t.Errorf("the error is %v, and the evaluations have guessed: %v", err, op.guessed)
	}
}

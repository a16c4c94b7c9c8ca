package corecmd

import (
	"bytes"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// condition is what a conditional SET or DELEX asks of the key.
type condition uint8

const (
	always        condition = iota
	ifAbsent                // NX
	ifExists                // XX
	ifEqual                 // IFEQ; this and the later conditions compare the string with an argument
	ifOther                 // IFNE
	ifEqualDigest           // IFDEQ
	ifOtherDigest           // IFDNE
)

// conditionWord reads the name of a condition that compares.
func conditionWord(arg []byte) condition {
	switch {
	case command.IsWord(arg, "ifeq"):
		return ifEqual
	case command.IsWord(arg, "ifne"):
		return ifOther
	case command.IsWord(arg, "ifdeq"):
		return ifEqualDigest
	case command.IsWord(arg, "ifdne"):
		return ifOtherDigest
	}
	return always
}

func (c condition) compares() bool { return c >= ifEqual }

// holds decides the condition. A missing key is equal to nothing: IFEQ and IFDEQ fail on it, and IFNE and IFDNE hold. As in Redis, a digest
// of the wrong length is an error only if the key exists.
func (c condition) holds(t object.Text, found bool, match []byte) (bool, resp.Error) {
	switch {
	case c == always:
		return true, ""
	case !found:
		return c == ifAbsent || c == ifOther || c == ifOtherDigest, ""
	case !c.compares():
		return c == ifExists, ""
	case c == ifEqual || c == ifOther:
		return equalText(t, match) == (c == ifEqual), ""
	case len(match) != digestLen:
		return false, resp.ErrDigestLength
	}
	return bytes.EqualFold(digestOf(t), match) == (c == ifEqualDigest), ""
}

const digestLen = 16

// digestOf returns the 64-bit XXH3 hash of a string in hexadecimal.
func digestOf(t object.Text) []byte { return fmt.Appendf(nil, "%0*x", digestLen, xxh3.Hash(t.Slice())) }

// evalDigest is DIGEST of Redis 8.4: https://redis.io/commands/digest
func evalDigest(_ *object.Input, k *object.KeyState, _ *object.Mutation) resp.Value {
	t, found := k.Text()
	if !found {
		return resp.Nil()
	}
	return resp.Bulk(digestOf(t))
}

// parseDelEx parses DELEX of Redis 8.4: https://redis.io/commands/delex. Compare and delete; without a condition it is DEL of one
// key. A missing key is never deleted, whatever the condition.
func parseDelEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	switch {
	case len(args) == 2:
		return onlyHeads(evalDelete)(args, db)
	case len(args) != 4:
		return nil, resp.WrongArity("delex").Value()
	}
	when := conditionWord(args[2])
	if when == always {
		return nil, resp.ErrSyntax.Value()
	}
	return command.NewKeyOp(object.TypeString, args[1], db, deleteIf(when, args[3])), resp.Value{}
}

// parseDelIfEq parses DELIFEQ of Valkey 9.0, which is DELEX with IFEQ: https://valkey.io/commands/delifeq
func parseDelIfEq(args [][]byte, db uint8) (command.Op, resp.Value) {
	return command.NewKeyOp(object.TypeString, args[1], db, deleteIf(ifEqual, args[2])), resp.Value{}
}

func deleteIf(when condition, match []byte) command.EvalKey {
	return func(_ *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
		t, found := k.Text()
		holds, err := when.holds(t, found, match)
		switch {
		case err != "":
			return err.Value()
		case !found || !holds:
			return resp.Int(0)
		}
		m.Delete(0)
		return resp.Int(1)
	}
}

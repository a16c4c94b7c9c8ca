package sim

import (
	"strconv"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// The model for I65. Each function returns the reply that a command must give, and adds the changes that it must make to want.

const wrongType resp.Error = "WRONGTYPE"

// expect is the model of the commands on the clients' keys.
func (e *evaluation) expect(want *object.Mutation) resp.Value {
	switch c := &e.cmd; c.verb {
	case verbGet:
		return e.expectRead()
	case verbSet, verbSetEx, verbSetNX, verbSetKeepTTL:
		return e.expectSet(want)
	case verbGetSet, verbAppend, verbIncr:
		return e.expectEdit(want)
	case verbDel, verbExpire, verbPersist:
		return e.expectLifetime(want)
	case verbHGet, verbHSet, verbHDel, verbHIncr:
		return e.expectField(want)
	case verbHExpire, verbHPersist:
		return e.expectFieldExpiry(want)
	case verbPut, verbPutBlind, verbDrop:
		return e.expectSiblings(want)
	case verbHSetBlind:
		want.SetElement(0, subOf(c), e.speller.value(c))
	case verbSweep:
		new(request.ExpiryOp).Eval(e.in, &object.View{Keys: []object.KeyState{*e.key}}, want)
	case verbHSweep:
		runSweep(c, e.res, e.key, want)
	}
	return resp.None()
}

func (e *evaluation) expectRead() resp.Value {
	switch name := e.calls[0].Name; {
	case name == "get":
		return e.text()
	case name == "hgetall":
		return e.expectFields()
	case name == "getctx":
		return e.expectContext()
	case !e.res.saw.present: // the other cases are those of PTTL
		return resp.Int(-2)
	case e.key.ExpireAt() == 0:
		return resp.Int(-1)
	}
	return resp.Int(max(e.key.ExpireAt()-e.in.Now(), 0))
}

func (e *evaluation) expectSet(want *object.Mutation) resp.Value {
	switch c := &e.cmd; {
	case c.verb == verbSetNX && e.key.Exists():
		return resp.Nil()
	case c.verb == verbSetKeepTTL:
		want.SetKeepTTL(0, e.speller.value(c))
	default:
		e.res.at = e.expiry()
		want.Set(0, e.speller.value(c), e.res.at)
	}
	return resp.OK()
}

// expectEdit is the model of the writes that read the string.
func (e *evaluation) expectEdit(want *object.Mutation) resp.Value {
	c, saw, old := &e.cmd, &e.res.saw, e.text()
	switch {
	case old.IsError():
		return old
	case c.verb == verbGetSet:
		want.Set(0, e.speller.value(c), 0)
		return old
	case c.verb == verbAppend:
		text := append([]byte(old.Str), e.speller.value(c)...)
		want.Write(0, text)
		return resp.Int(int64(len(text)))
	case saw.present && !saw.isNumber:
		return resp.Err("ERR")
	}
	want.Add(0, c.n)
	return resp.Int(saw.number + c.n)
}

// expectLifetime is the model of DEL, PEXPIRE and PERSIST on a key of any type.
func (e *evaluation) expectLifetime(want *object.Mutation) resp.Value {
	switch name := e.calls[0].Name; {
	case !e.key.Exists(), name == "persist" && e.key.ExpireAt() == 0:
		return resp.Int(0)
	case name == "del":
		want.Delete(0)
	default:
		e.res.at = e.expiry()
		want.Expire(0, e.res.at)
	}
	return resp.Int(1)
}

// text returns the reply of GET.
func (e *evaluation) text() resp.Value {
	switch saw := &e.res.saw; {
	case e.isOther(object.TypeString):
		return wrongType.Value()
	case object.Paged(e.key):
		t, _ := e.view.Keys[0].Text()
		return resp.Bulk(t.Bytes)
	case saw.isNumber:
		return resp.BulkString(strconv.FormatInt(saw.number, 10))
	case saw.present:
		return resp.Bulk(saw.text)
	}
	return resp.Nil()
}

// isOther reports whether the key exists with another type than t.
func (e *evaluation) isOther(t object.Type) bool { return e.key.Exists() && e.key.Type() != t }

// expiry returns the expiry that the command asks for; 0 for none.
func (e *evaluation) expiry() int64 {
	if e.cmd.n == 0 {
		return 0
	}
	return e.in.Now() + e.cmd.n
}

func oneIf(b bool) resp.Value { return resp.Int(int64(b2u(b))) }

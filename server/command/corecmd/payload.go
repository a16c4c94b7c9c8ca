package corecmd

import (
	"errors"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

// parseDump parses DUMP: https://redis.io/commands/dump
func parseDump(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := onWholeKey(object.TypeNone, args[1], db, evalDump)
	o.elements[0] = command.LiveRef(0)
	return o, resp.Value{}
}

func evalDump(in *object.Input, k *object.KeyState, m *object.Mutation) resp.Value {
	if !k.Exists() {
		return resp.Nil()
	}
	v, size, err := exportValue(in, k)
	if errors.Is(err, errSiblings) {
		return errSiblings.Value()
	} else if err != nil {
		return resp.Errf("ERR %v", err)
	}
	if !m.Fits(size) {
		return resp.Nil()
	}
	return resp.Bulk(v.AppendPayload(object.Room(size)))
}

// exportValue returns what a key shows, and about how many bytes its payload has. REQUIRES: all elements are in the view.
func exportValue(in *object.Input, k *object.KeyState) (v *rdb.Value, size int, err error) {
	if k.Type() == object.TypeString {
		value, lacking := k.SingleValue()
		if lacking > 0 {
			return nil, 0, errSiblings
		}
		v = &rdb.Value{Type: rdb.TypeString, String: value}
		return v, command.PayloadFraming + len(v.String), nil
	}
	c := typeOf(k.Type()).Payload()
	v = &rdb.Value{Type: c.As}
	if c.Join != nil {
		v.String, err = c.Join(k)
		return v, 2*command.PayloadFraming + len(v.String), err
	}
	return v, command.PayloadFraming + c.Export(in, k, v), nil
}

// restore is RESTORE: https://redis.io/commands/restore. Redis looks at the key before it looks at the TTL and the payload.
type restore struct {
	command.OneKey
	ttl, payload      []byte
	replace, absolute bool
	limit             int // of a string or an element, in bytes
}

// parseRestore checks IDLETIME and FREQ, and then ignores them: a node keeps the uses of keys in its memory, apart from their rows.
func (l settings) parseRestore(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &restore{OneKey: command.OnKey(args[1], db), ttl: args[2], payload: args[3], limit: int(min(l.maxString(), math.MaxInt))}
	var idle, freq bool
	for i := 4; i < len(args); i++ {
		var most int64
		var outside resp.Error
		switch more := i+1 < len(args); {
		case command.IsWord(args[i], "replace"):
			o.replace = true
			continue
		case command.IsWord(args[i], "absttl"):
			o.absolute = true
			continue
		case command.IsWord(args[i], "idletime") && more && !freq:
			idle, most, outside = true, math.MaxInt64, resp.ErrRestoreIdle
		case command.IsWord(args[i], "freq") && more && !idle:
			freq, most, outside = true, math.MaxUint8, resp.ErrRestoreFreq
		default:
			return nil, resp.ErrSyntax.Value()
		}
		i++
		switch n, ok := resp.ParseInt(args[i]); {
		case !ok:
			return nil, resp.ErrNotInteger.Value()
		case n < 0 || n > most:
			return nil, outside.Value()
		}
	}
	return o, resp.Value{}
}

// Eval implements Op.
func (o *restore) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, now := &v.Keys[0], in.Now()
	if k.Exists() && !o.replace {
		return resp.ErrBusyKey.Value()
	}
	at, bad := o.expireAt(now)
	if bad != "" {
		return bad.Value()
	}
	value, bad := o.decode(in, m)
	if bad != "" {
		return bad.Value()
	}
	fields := len(value.Elements)
	value.Elements = slices.DeleteFunc(value.Elements, func(e rdb.Element) bool { return e.ExpireAt != 0 && e.ExpireAt <= now })
	switch {
	case at != 0 && at <= now, fields > 0 && len(value.Elements) == 0:
		if k.Exists() {
			m.Delete(0)
		}
	case value.Type == rdb.TypeString:
		m.Set(0, value.String, at)
	default:
		restoreCollection(in, m, value, at)
	}
	return resp.OK()
}

// restoreCollection replaces key 0 with a value that expires at a time; 0 for never.
func restoreCollection(in *object.Input, m *object.Mutation, v *rdb.Value, at int64) {
	c := codecOf(v.Type)
	if !m.Fits(c.Rows(v)*command.ChangeCost) || !m.Budget.Take(c.Rows(v)*(object.ChangeSize+command.ChangeCost)) {
		return
	}
	first := len(m.Changes)
	m.ClearOld(0, 0)
	c.Restore(in, m, v)
	m.Fold(first)
	if at != 0 { // the expiry comes last, as in copyValue
		m.Expire(0, at)
	}
}

// expireAt returns when the key expires in ms since the Unix epoch, 0 for never.
func (o *restore) expireAt(now int64) (int64, resp.Error) {
	switch ttl, ok := resp.ParseInt(o.ttl); {
	case !ok:
		return 0, resp.ErrNotInteger
	case ttl < 0:
		return 0, resp.ErrRestoreTTL
	case ttl == 0 || o.absolute:
		return ttl, ""
	case ttl > math.MaxInt64-now:
		return 0, resp.InvalidExpire("restore")
	default:
		return now + ttl, ""
	}
}

// maxRestored is the most bytes of a collection in a payload, with rdb.ElementCost for each element. The store takes it as one batch.
const maxRestored = 1 << 30

const errRestoredSize resp.Error = "ERR the collection in the payload is larger than 1 GB; copy it in parts, or with rondo import"

// unpack decodes the payload. Its size is unknown, so the limit grows while the operation may take that much memory. A try that fails has only
// measured the value.
func (o *restore) unpack(m *object.Mutation) (*rdb.Value, error) {
	most := max(maxRestored, o.limit)
	if o.holdsString() {
		most = o.limit
	}
	if m.Limit > 0 {
		most = min(most, m.Limit)
	}
	for limit := min(len(o.payload)+firstRestored, most); m.Fits(limit); limit = min(2*limit, most) {
		value, err := rdb.Decode(o.payload, limit)
		if err == nil {
			if repeated := codecOf(value.Type).Repeated; repeated != nil && repeated(value) > limit {
				err = rdb.ErrTooLarge
			}
		}
		if !errors.Is(err, rdb.ErrTooLarge) {
			return value, err
		}
		if limit == most {
			m.Fits(limit + 1) // it ends a script
			break
		}
	}
	return nil, rdb.ErrTooLarge
}

// holdsString reports whether the payload begins with the type byte of a string.
func (o *restore) holdsString() bool { return len(o.payload) > 0 && o.payload[0] == 0 }

// firstRestored is by how many bytes the first limit of unpack is above the payload's length.
const firstRestored = 16 << 10

// decode returns the value of the payload. Within a script the value must fit the script's memory too.
func (o *restore) decode(in *object.Input, m *object.Mutation) (*rdb.Value, resp.Error) {
	value, err := o.unpack(m)
	if err == nil && slices.ContainsFunc(value.Elements, func(e rdb.Element) bool { return max(len(e.Name), len(e.Value)) > o.limit }) {
		return nil, resp.ErrPayloadSize
	}
	var unsupported rdb.UnsupportedError
	switch {
	case err == nil && value.Type.OfModule():
		return value, codecOf(value.Type).Split(in, m, value)
	case err == nil:
		return value, ""
	case errors.Is(err, rdb.ErrFooter):
		return nil, resp.ErrPayloadFooter
	case errors.Is(err, rdb.ErrTooLarge) && o.holdsString():
		return nil, resp.ErrPayloadSize
	case errors.Is(err, rdb.ErrTooLarge):
		return nil, errRestoredSize
	case errors.As(err, &unsupported):
		return nil, resp.UnsupportedPayload(string(unsupported))
	}
	return nil, resp.ErrPayloadFormat
}

// codecOf returns the codec that restores values of a type; zero for a string.
func codecOf(as rdb.Type) command.PayloadCodec {
	for _, t := range collectionTypes {
		if t == nil {
			continue
		}
		if c := t.Payload(); c.As == as {
			return c
		}
	}
	return command.PayloadCodec{}
}

// WriteCollection writes a key to an RDB file. parts has the rows of each type byte of t, which were read from the last type byte to the first.
func WriteCollection(w *rdb.FileWriter, k rdb.Key, t object.Type, parts []command.Section) error {
	return typeOf(t).Payload().Write(w, k, parts)
}

// ExportsAtOnce reports whether one operation should read all rows of a key, because rows of different moments may not fit together.
func ExportsAtOnce(t object.Type) bool { return typeOf(t).Payload().AtOnce }

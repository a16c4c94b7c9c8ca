package command

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// An operation that runs on another node travels as its arguments, in these bytes:
//
//	body    = version u8 (1) | kind u8 | rest
//	rest    = command                                  kind 1: one command
//	        = count | command ... | count | watched ...  kind 2: a transaction; see also NewPublication
//	        = count | key ...                          kind 3: WATCH
//	        = count | key ... | kind u8 | rest         kind 4: another kind, with scripts, and keys that these touch
//	        = after hlc u64 | count | end ...          kind 6: a Renewal
//	        = options u8 | kind u8 | rest              kind 7: one of the kinds 1 to 4, with Options
//	        = options u8 | rights | kind u8 | rest     kind 8: as kind 7, with the user's rights in the encoding of package rights
//	        = key | count | run ...                    kind 9: an Export
//	        = count | source | command ...             kind 10: a pipeline with scripts, within the kinds 4, 7 and 8
//	        = count | key ...                          kind 11: WATCH with Watch.DateAbsence
//	        = node u64 | kind u8 | rest                kind 12: kind 7 or 8, with Options.Node
//	        = key | oldest ms u64 | count | entry ...  kind 14: a FeedAppend; an entry is count | bytes ...
//	        = max bytes u64 | reset after ms u64 | as kind 14    kind 15: a FeedAppend with FeedOptions
//	source  = uvarint: 0, or the number of an earlier command, from 1 on, whose first argument replaces this command's
//	run     = from | to | most | last u8               from and to are bytes
//	options = the Admission, plus 4 for all rights except channels, 8 Report, 16 Monitored, 32 ClusterPort, 64 ClusterMode, 128 Spans
//	end     = key | flags u8: 1 sorted set, 2 last | elements u64
//	command = db u8 | name | count | argument ...      arguments without the name; of object|encoding all but OBJECT
//	watched = key | hlc u64 | node u64 | incarnation u64 | type u8
//	key     = db u8 | bytes
//	name, argument, bytes = uvarint length | bytes; counts are uvarints, integers of fixed size big-endian
const (
	BodyVersion = 1

	bodyCommand  = 1
	bodyMulti    = 2
	bodyWatch    = 3
	bodyTouched  = 4
	BodyRenewal  = 6
	bodyOptions  = 7
	bodyRights   = 8
	bodyExport   = 9
	bodyPipeline = 10

	bodyDatedWatch = 11
	bodyNode       = 12
	BodyFeed       = 14

	BodyFeedOptions = 15
)

// Invocation is a command as its parser gets it.
type Invocation struct {
	Name string // as in the table: "object|encoding"
	DB   uint8
	Args [][]byte // the name first
}

// AppendBody appends the operation of the command.
func (c *Invocation) AppendBody(dst []byte) []byte {
	return c.append(append(object.Grow(dst, SizeOf(c.Args)+binary.MaxVarintLen32*(len(c.Args)+1)+3), BodyVersion, bodyCommand))
}

func (c *Invocation) append(dst []byte) []byte {
	dst = AppendBytes(append(dst, c.DB), c.Name)
	dst = binary.AppendUvarint(dst, uint64(len(c.Args)-1))
	for _, a := range c.Args[1:] {
		dst = AppendBytes(dst, a)
	}
	return dst
}

// AppendMultiBody appends the transaction of commands, as NewMulti makes it of their operations.
func AppendMultiBody(dst []byte, commands []Invocation, watched []Watched) []byte {
	dst = binary.AppendUvarint(append(dst, BodyVersion, bodyMulti), uint64(len(commands)))
	for i := range commands {
		dst = commands[i].append(dst)
	}
	dst = binary.AppendUvarint(dst, uint64(len(watched)))
	for i := range watched {
		w := &watched[i]
		dst = AppendKey(dst, w.Key)
		dst = binary.BigEndian.AppendUint64(dst, uint64(w.Version.HLC))
		dst = binary.BigEndian.AppendUint64(dst, uint64(w.Version.Node))
		dst = binary.BigEndian.AppendUint64(dst, uint64(w.Version.Inc))
		dst = append(dst, byte(w.Type))
	}
	return dst
}

// AppendTouched appends an operation with scripts. They are known to touch keys, of which one is enough to tell the slot.
func AppendTouched(dst []byte, keys []object.KeyRef, op interface{ AppendBody([]byte) []byte }) []byte {
	return appendInner(appendKeys(append(dst, BodyVersion, bodyTouched), keys[:min(len(keys), 1)]), op)
}

// appendInner appends the body of an operation within another body.
func appendInner(dst []byte, op interface{ AppendBody([]byte) []byte }) []byte {
	from := len(dst)
	dst = op.AppendBody(dst)
	return append(dst[:from], dst[from+1:]...) // the version is told once
}

// SizeOf returns how many bytes arguments have.
func SizeOf(args [][]byte) (n int) {
	for _, a := range args {
		n += len(a)
	}
	return n
}

func appendKeys(dst []byte, keys []object.KeyRef) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(keys)))
	for _, k := range keys {
		dst = AppendKey(dst, k)
	}
	return dst
}

// AppendKey appends a key in the form of a body.
func AppendKey(dst []byte, k object.KeyRef) []byte { return AppendBytes(append(dst, k.DB), k.Name) }

// AppendBytes appends the length of b as a uvarint, and then b.
func AppendBytes[T string | []byte](dst []byte, b T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// ErrBody says that the bytes are no operation; wrapped with what is wrong.
var ErrBody = errors.New("command: a passed operation cannot be read")

// Decoder makes operations of bodies.
type Decoder struct {
	// Table is that of a server that is no cluster.
	Table Table
	// Other reads the kinds of body that belong to data types. It fails r for an unknown kind.
	Other func(r *BodyReader, kind byte) Op
}

// ParseBody makes the operation of a body. All its
// keys are of slot, by this node's layout. The operation shares the body's bytes, which must never change after; what it takes in memory follows the
// bytes that are there. Errors wrap ErrBody.
func (d Decoder) ParseBody(layout Layout, slot object.Slot, body []byte) (Op, error) {
	op, err := d.parse(body)
	if err != nil {
		return nil, err
	}
	if p := programOf(op); p != nil && p.options.Spans {
		p.keepSlot(slot)
	}
	keys := op.Reads().Keys
	if len(keys) == 0 {
		return nil, fmt.Errorf("%w: no keys", ErrBody)
	}
	for i := range keys {
		if s := layout.Slot(keys[i]); s != slot {
			return nil, fmt.Errorf("%w: a key of slot %d in slot %d", ErrBody, s, slot)
		}
	}
	return op, nil
}

// ParseSpanning is ParseBody for an operation that runs as a transaction over several slots.
func (d Decoder) ParseSpanning(body []byte) (Op, error) {
	op, err := d.parse(body)
	if p := programOf(op); p != nil {
		p.Span(0)
	}
	return op, err
}

func (d Decoder) parse(body []byte) (Op, error) {
	r := BodyReader{Reader: codec.NewReader(body, errMalformed), decoder: d}
	op := r.operation()
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBody, err)
	}
	return op, nil
}

// BodyReader reads a body. After an error, the operations that its methods return may be nil or incomplete.
type BodyReader struct {
	codec.Reader
	decoder Decoder
}

var (
	errMalformed = errors.New("it is cut short or malformed")
	errArity     = errors.New("wrong number of arguments")
)

func (r *BodyReader) operation() Op {
	if version := r.Uint8(); version != BodyVersion {
		r.Fail(fmt.Errorf("version %d", version))
	}
	return r.withOptions(r.Uint8())
}

func (r *BodyReader) withTouched(kind byte) Op {
	if kind != bodyTouched {
		return r.kind(kind)
	}
	keys := r.keys()
	op := r.kind(r.Uint8())
	if p := programOf(op); p != nil {
		for _, k := range keys {
			p.touch(k)
		}
	}
	return op
}

func (r *BodyReader) kind(kind byte) Op {
	switch kind {
	case bodyCommand:
		return r.command()
	case bodyMulti:
		return r.multi()
	case bodyPipeline:
		return r.pipeline()
	case bodyExport:
		return r.export()
	case bodyWatch:
		return NewWatch(r.keys())
	case bodyDatedWatch:
		w := NewWatch(r.keys())
		w.DateAbsence()
		return w
	}
	escaping := *r // so that the usual kinds keep their reader on the stack
	op := r.decoder.Other(&escaping, kind)
	*r = escaping
	return op
}

func (r *BodyReader) db() uint8 {
	db := r.Uint8()
	if db >= object.DBCount {
		r.Fail(fmt.Errorf("database %d", db))
	}
	return db
}

// argument reads bytes. As in a client's request, an empty argument is not nil.
func (r *BodyReader) argument() []byte {
	if b := r.Bytes(); b != nil {
		return b
	}
	return []byte{}
}

func (r *BodyReader) command() Op { return r.parse(r.invocation()) }

// invocation reads a command. Its name is the first of args.
func (r *BodyReader) invocation() (db uint8, args [][]byte) {
	db, name := r.db(), r.Bytes()
	args = make([][]byte, 1+r.Count(1, math.MaxInt))
	args[0] = name
	for i := 1; i < len(args); i++ {
		args[i] = r.argument()
	}
	return db, args
}

func (r *BodyReader) parse(db uint8, args [][]byte) Op {
	name := args[0]
	switch c := r.decoder.Table[string(name)]; {
	case r.Err() != nil:
	case c == nil:
		r.Fail(fmt.Errorf("no command %.32q on keys", name))
	case !c.Facts.ArityOK(len(args)):
		r.Fail(errArity)
	default:
		op, bad := c.Parse(args, db)
		if op == nil {
			r.Fail(fmt.Errorf("%.64q", bad.Str))
		}
		return op
	}
	return nil
}

func (r *BodyReader) multi() Op {
	ops := make([]Op, r.Count(3, math.MaxInt))
	for i := range ops {
		ops[i] = r.queued()
	}
	watched := make([]Watched, r.Count(2+3*8+1, math.MaxInt))
	for i := range watched {
		watched[i].Key = r.Key()
		watched[i].Version = object.Stamp{HLC: object.HLC(r.Uint64()), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
		watched[i].Type = object.Type(r.Uint8())
	}
	if r.Err() != nil {
		return nil
	}
	return NewTransaction(ops, watched)
}

// queued reads a command of a transaction.
func (r *BodyReader) queued() Op {
	db, args := r.invocation()
	if r.decoder.Table[string(args[0])] == nil {
		if op := NewPublication(Invocation{Name: string(args[0]), Args: args}); op != nil {
			return op
		}
	}
	return r.parse(db, args)
}

// Key reads a key that AppendKey has written.
func (r *BodyReader) Key() object.KeyRef { return object.KeyRef{DB: r.db(), Name: r.argument()} }

func (r *BodyReader) keys() []object.KeyRef {
	keys := make([]object.KeyRef, r.Count(2, math.MaxInt))
	for i := range keys {
		keys[i] = r.Key()
	}
	return keys
}

package server

import (
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/script"
)

// ForwardedOptions are the options of ForwardedParser.
type ForwardedOptions struct {
	MaxString int64 // as Settings.MaxBulk; 0: Redis's 512 MB
	// StoreError returns the reply to an error of the store, as Options.StoreError; nil: such errors are not recognized.
	StoreError func(error) (resp.Error, bool)
	// OnPanic is called when the evaluation of an operation panicked. Its client has got an error, and nothing was changed. nil:
	// not called.
	OnPanic func(cause any, stack []byte)
	// Layout is that of Options.
	Layout command.Layout
	// Databases is that of command.Limits.
	Databases int
	// Scripts runs the scripts of other nodes' clients; nil: an engine of its own.
	Scripts *script.Engine
	// Events tells what becomes of keys; nil: nothing is told.
	Events *KeyEvents
	// Full reports that commands which need room are refused; nil: never.
	Full func() bool
	// LiveMaxString, Encodings, IdleTimes and FeedDB are those of command.Limits.
	LiveMaxString func() int64
	Encodings     func() command.Encodings
	IdleTimes     command.IdleTimes
	FeedDB        func() object.DBSet
}

// ForwardedParser returns a function that makes operations from the bodies that other nodes forward. The operation keeps the
// body, which must not change afterwards. Any goroutine may call the function.
func ForwardedParser(o ForwardedOptions) func(slot object.Slot, body []byte) (request.ForwardedOp, error) {
	limits := command.DefaultLimits()
	if o.MaxString > 0 {
		limits.MaxString = o.MaxString
	}
	limits.Events, limits.Full, limits.Layout = o.Events.notifier().Noted, o.Full, o.Layout
	limits.LiveMaxString, limits.Encodings, limits.IdleTimes, limits.FeedDB = o.LiveMaxString, o.Encodings, o.IdleTimes, o.FeedDB
	limits.Databases = o.Databases
	table := corecmd.NewTable(limits)
	if o.Scripts == nil {
		o.Scripts = script.NewEngine(script.Options{Layout: o.Layout})
	}
	o.Scripts.ExtendPassed(table)
	r := &executor.Receiver{Table: table, Layout: o.Layout, Events: o.Events.notifier(), StoreError: o.StoreError, OnPanic: o.OnPanic}
	return r.Parse
}

// StoreErrors makes cluster.Options.Errors from an Options.StoreError.
type StoreErrors func(error) (resp.Error, bool)

// AppendError implements request.ErrorWriter. The client of another node gets the same error text as a client of this node.
func (f StoreErrors) AppendError(dst []byte, err error) []byte {
	return executor.AppendError(dst, err, f)
}

// Batch implements cluster.Options.Batch for the operations of this node's clients and those of ForwardedParser.
func Batch(ops []request.Op) (all request.Op, n int) { return executor.Batch(ops) }

package extract

import (
	"context"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/export"
)

// source is the export.Source of the selected keys. Its caller sees the databases under their new numbers. Every error is final, since no
// other replica could answer.
type source struct {
	ctx    context.Context
	backup *Backup
	keys   selection.Selection
	call   cluster.Call
}

func (s *source) Stopped() error {
	if err := s.backup.failure.Load(); err != nil {
		return *err
	}
	return s.ctx.Err()
}

func (s *source) Libraries() ([]string, error) {
	sources, err := libraries(s.backup.store)
	return sources, final(err)
}

func (s *source) List(db uint8) func([]keyspace.Listed) ([]keyspace.Listed, bool, error) {
	stored, selected := s.keys.Source(int(db))
	if !selected {
		return func(dst []keyspace.Listed) ([]keyspace.Listed, bool, error) { return dst, false, nil }
	}
	// A feed describes only its own cluster. Its database may be set in a file, which the backup lacks.
	omitted := func(k keyspace.Listed) bool {
		return !s.keys.HasName(string(k.Name)) || stored != 0 && k.Type == object.TypeStream && outbox.IsStream(k.Name)
	}
	listing := s.backup.core.Keyspace().List(uint8(stored), quorum.Choice{Level: quorum.Quorum}, s.backup.layout.Slot)
	return func(dst []keyspace.Listed) ([]keyspace.Listed, bool, error) {
		keys, more, err := listing.Next(dst)
		return slices.DeleteFunc(keys, omitted), more, final(err)
	}
}

func (s *source) Read(reads []export.Read) {
	for i := range reads {
		r := &read{op: reads[i].Op}
		err := s.run(r)
		reads[i].Reply, reads[i].Err = []byte(r.reply.Str), final(err)
	}
}

func (s *source) run(r *read) error {
	r.set = r.op.Reads()
	key := r.set.Keys[0]
	stored, _ := s.keys.Source(int(key.DB)) // List has returned the key
	key.DB = uint8(stored)
	r.set.Keys = []object.KeyRef{key}

	defer s.call.Reset()
	s.call.Op, s.call.Slot = r, s.backup.layout.Slot(key)
	s.backup.core.Start(&s.call)
	s.backup.core.Finish([]*cluster.Call{&s.call})
	if s.call.Err == nil && r.reply.IsError() {
		return resp.Error(r.reply.Str)
	}
	return s.call.Err
}

// read runs an operation in the database that stores its key.
type read struct {
	op    *command.Export
	set   object.ReadSet
	reply resp.Value
	// siblings are the values of a string that has several, newest first.
	siblings [][]byte
}

func (r *read) Reads() object.ReadSet { return r.set }

func (r *read) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	r.reply = r.op.Eval(in, v, m)
	r.siblings = nil
	live := v.Keys[0].Conflicting()
	if live == nil {
		return
	}
	if _, lacking := v.Keys[0].SingleValue(); lacking == 0 { // the reply has the union of HyperLogLogs
		return
	}
	for _, value := range live {
		r.siblings = append(r.siblings, slices.Clone(value.Bytes))
	}
}

func final(err error) error {
	if err == nil {
		return nil
	}
	return export.FinalError{Err: err}
}

func (*read) Needs() request.Needs { return request.Needs{} }

func (*read) Outcome() request.Outcome { return request.Outcome{} }

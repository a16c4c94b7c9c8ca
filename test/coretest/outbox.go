package coretest

import (
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
)

// NewOutbox returns the outbox of a node whose feed is off, and whose relay has found no record of an earlier life.
func NewOutbox(self object.NodeID, ceiling object.HLC) *outbox.Outbox {
	box := outbox.New(self, ceiling)
	relay := outbox.Relay{Section: &box.Feed, Host: noRecords{}}
	if err := relay.Load(); err != nil {
		panic(err)
	}
	return box
}

type noRecords struct{ outbox.Host }

func (noRecords) Skim(_, _ []byte, _ func(key, row []byte, size int) bool) error { return nil }

package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
)

// The first byte of messages and of answers. Values are permanent.
const (
	messageCompare  = 1
	messageTransfer = 2
	messageLock     = 3
	messageUnlock   = 4

	answerEqual   = 0
	answerIndex   = 1
	answerRecords = 2
	answerFailed  = 3
	answerVerdict = 4
)

const (
	compareTimeout = time.Second
	// lockTimeout includes a small write to the other node's disk.
	lockTimeout = 3 * time.Second
	// transferTimeout includes the other node's write to its disk.
	transferTimeout = 10 * time.Second
)

var errOtherFailed = errors.New("catalog: the other node failed")

// asker sends a message to one node and returns the result of that node's Answer.
type asker func(message []byte, timeout time.Duration) ([]byte, error)

// exchange gets in sync with one node. After nil, each of the two nodes has stored all that the other had at the call.
func (c *Catalog) exchange(ask asker) error {
	ours := c.Snapshot()
	answer, err := ask(append([]byte{messageCompare}, ours.digest[:]...), compareTimeout)
	if err != nil || bytes.Equal(answer, []byte{answerEqual}) {
		return err
	}
	theirs, err := decodeAnswer(answer, answerIndex, (*decoder).index)
	if err != nil {
		return err
	}
	ours = c.Snapshot()
	transfer := appendRecords(appendIndex([]byte{messageTransfer}, ours.records), ours.missingFrom(theirs))
	if answer, err = ask(transfer, transferTimeout); err != nil {
		return err
	}
	missing, err := decodeAnswer(answer, answerRecords, (*decoder).records)
	if err != nil {
		return err
	}
	return c.store(missing)
}

func decodeAnswer(answer []byte, want byte, body func(*decoder) []record) ([]record, error) {
	d := newDecoder(answer)
	switch d.Uint8() {
	case want:
		all := body(&d)
		return all, d.End()
	case answerFailed:
		return nil, fmt.Errorf("%w: %s", errOtherFailed, d.Rest())
	}
	return nil, ErrMalformed
}

// Answer handles a message from the catalog of another node. It may wait for the disk. Errors are part of the answer.
func (c *Catalog) Answer(message []byte) []byte {
	answer, err := c.answer(newDecoder(message))
	if err != nil {
		return append([]byte{answerFailed}, err.Error()...)
	}
	return answer
}

func (c *Catalog) answer(d decoder) ([]byte, error) {
	switch message := d.Uint8(); message {
	case messageCompare:
		ours := c.Snapshot()
		if bytes.Equal(d.Rest(), ours.digest[:]) {
			return []byte{answerEqual}, nil
		}
		return appendIndex([]byte{answerIndex}, ours.records), nil
	case messageTransfer:
		theirs, sent := d.index(), d.records()
		if err := d.End(); err != nil {
			return nil, err
		}
		if err := c.store(sent); err != nil {
			return nil, err
		}
		return appendRecords([]byte{answerRecords}, c.Snapshot().missingFrom(theirs)), nil
	case messageLock, messageUnlock:
		t := d.ticket()
		if err := d.End(); err != nil {
			return nil, err
		}
		if message == messageUnlock {
			return appendVerdict([]byte{answerVerdict}, c.lock.release(t), 0), nil
		}
		v, floor := c.lock.acquire(t, c.reaches)
		return appendVerdict([]byte{answerVerdict}, v, floor), nil
	}
	return nil, ErrMalformed
}

func (c *Catalog) reaches(id ring.NodeID) bool {
	r := c.replicator.Load()
	return r == nil || id == r.self || r.cluster.Alive(id)
}

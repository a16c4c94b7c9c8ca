package dynamo

import (
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
)

// While a partition is copied, a read asks its new owners as well: what it shows must be on a majority of them when reads move
// there. A new owner that has not begun to copy needs no rows. It will copy from a majority of the old owners, and one of those
// holds what the read shows, if a majority held it before the copy began. Otherwise the row can be missed. a, b and c are old
// owners, e is a new one:
//
//	a reads, and asks b and e
//	e  replies that it has not begun to copy
//	e  copies from b and c
//	b  stores a write of a that no other node has, and replies that its rows are the same as a's
//	a  shows the write, for a and b are a majority of the old owners. e has copied without it
//
// So that reply of e counts only if e was asked after all the others had replied: it is asked twice.

// notCopied takes the reply of node i that it has not begun to copy.
func (co *coordinator) notCopied(now Time, op *operation, i int) {
	op.gather.answered |= 1 << i
	op.gather.notCopied |= 1 << i
	if op.phase != gathering {
		return
	}
	if op.gather.confirming {
		co.looked(now, op, i)
		return
	}
	co.confirm(now, op)
	co.settleMany(now, op)
}

// confirm asks the nodes that have not begun to copy once more, as soon as only their replies are missing for the level.
func (co *coordinator) confirm(now Time, op *operation) {
	if op.gather.notCopied == 0 || op.gather.confirming || op.phase != gathering {
		return
	}
	probe := op.tally
	for i := range op.nodes {
		if op.gather.notCopied.has(i) {
			probe.Ack(i)
		}
	}
	if probe.Verdict() != quorum.Won {
		return
	}
	again := op.gather.notCopied
	op.gather.answered &^= again
	op.gather.confirming, op.gather.notCopied = true, 0
	m := *op.gather.read
	co.askAnew(op, &m, again)
}

// askAnew sends some nodes a question in place of the first one: under another id, so that no answer to the first passes for one to the second.
func (co *coordinator) askAnew(op *operation, m *wire.Read, again nodeSet) {
	co.ops.table.remove(op.id)
	id := co.out.nextID()
	co.out.held.rename(op.id, id) // this node's own rows may still wait for the disk
	op.id = id
	co.ops.table.add(op)
	if t := op.txn.ticket; t != nil {
		t.op = op.id
	}
	m.ID = op.id
	op.gather.read = m
	op.gather.asked, op.gather.askedFirst = op.gather.answered, 0
	for i := range op.nodes {
		if again.has(i) {
			co.ask(op, i)
		}
	}
}

package wire

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
)

// Kind says which message a frame holds. Values are for ever: append only.
type Kind uint8

// The kinds of message.
const (
	KindRead         Kind = 1
	KindReadReply    Kind = 2
	KindWrite        Kind = 3
	KindWriteReply   Kind = 4
	KindForward      Kind = 5
	KindForwardReply Kind = 6
	KindAsk          Kind = 7
	KindAnswer       Kind = 8
	KindRing         Kind = 9
	KindCompare      Kind = 10
	KindCompared     Kind = 11
	KindFetch        Kind = 12
	KindFetched      Kind = 13
	KindNotice       Kind = 14
	KindPrepare      Kind = 15
	KindPromise      Kind = 16
	KindAccept       Kind = 17
	KindAccepted     Kind = 18
	KindRemind       Kind = 19
	KindRecall       Kind = 20
	KindRecalled     Kind = 21

	_                  Kind = 22 // reserved: it was an envelope of several messages
	KindMultiRead      Kind = 23
	KindMultiReadReply Kind = 24
	KindMultiStep      Kind = 25
	KindMultiStepReply Kind = 26
)

// kindInfo is a row of the table of messages.
type kindInfo struct {
	name string
	// decode reads the body. It takes the reader by value, which keeps the reader off the heap.
	decode func(r reader, h Header) (Message, error)
	// slot returns the slot of a request about keys; nil for other kinds.
	slot func(m Message) object.Slot
	// refuse makes the reply to a request that is not handled; nil for kinds that are no requests.
	refuse func(m Message, h Header, s Status) Message
	// expires marks a request that is useless once its sender has stopped waiting. The rows of a Write are useful even if they are late.
	expires bool
}

// kinds is the table of messages. The package comment says how to add a row.
var kinds = [...]kindInfo{
	KindRead: {
		name: "Read", decode: decodeRead, expires: true,
		slot:   func(m Message) object.Slot { return m.(*Read).Slot },
		refuse: func(_ Message, h Header, s Status) Message { return &ReadReply{Header: h, Status: s} },
	},
	KindWrite: {
		name: "Write", decode: decodeWrite,
		slot:   func(m Message) object.Slot { return m.(*Write).Slot },
		refuse: func(_ Message, h Header, s Status) Message { return &WriteReply{Header: h, Status: s} },
	},
	KindForward: {
		name: "Forward", decode: decodeForward, expires: true,
		slot:   func(m Message) object.Slot { return m.(*Forward).Slot },
		refuse: func(_ Message, h Header, s Status) Message { return &ForwardReply{Header: h, Status: s} },
	},
	KindAsk: {
		name: "Ask", decode: decodeAsk,
		refuse: func(_ Message, h Header, s Status) Message { return &Answer{Header: h, Status: s} },
	},
	KindCompare: {
		name: "Compare", decode: decodeCompare,
		refuse: func(_ Message, h Header, s Status) Message { return &Compared{Header: h, Status: s} },
	},
	KindFetch: {
		name: "Fetch", decode: decodeFetch,
		refuse: func(_ Message, h Header, s Status) Message { return &Fetched{Header: h, Status: s} },
	},
	KindPrepare: {
		name: "Prepare", decode: decodePrepare,
		refuse: func(_ Message, h Header, s Status) Message { return &Promise{Header: h, Status: s} },
	},
	KindAccept: {
		name: "Accept", decode: decodeAccept,
		refuse: func(_ Message, h Header, s Status) Message { return &Accepted{Header: h, Status: s} },
	},
	KindMultiRead: {
		name: "MultiRead", decode: decodeMultiRead, expires: true,
		refuse: func(_ Message, h Header, s Status) Message { return &MultiReadReply{Header: h, Status: s} },
	},
	KindMultiStep: {
		name: "MultiStep", decode: decodeMultiStep, expires: true,
		refuse: func(_ Message, h Header, s Status) Message { return &MultiStepReply{Header: h, Status: s} },
	},
	KindRecall: {
		name: "Recall", decode: decodeRecall,
		refuse: func(_ Message, h Header, s Status) Message { return &Recalled{Header: h, Status: s} },
	},

	KindReadReply:    {name: "ReadReply", decode: decodeReadReply},
	KindWriteReply:   {name: "WriteReply", decode: decodeWriteReply},
	KindForwardReply: {name: "ForwardReply", decode: decodeForwardReply},
	KindAnswer:       {name: "Answer", decode: decodeAnswer},
	KindCompared:     {name: "Compared", decode: decodeCompared},
	KindFetched:      {name: "Fetched", decode: decodeFetched},
	KindRing:         {name: "Ring", decode: decodeRing},
	KindNotice:       {name: "Notice", decode: decodeNotice},
	KindPromise:      {name: "Promise", decode: decodePromise},
	KindAccepted:     {name: "Accepted", decode: decodeAccepted},
	KindRemind:       {name: "Remind", decode: decodeRemind},
	KindRecalled:     {name: "Recalled", decode: decodeRecalled},

	KindMultiReadReply: {name: "MultiReadReply", decode: decodeMultiReadReply},
	KindMultiStepReply: {name: "MultiStepReply", decode: decodeMultiStepReply},
}

func (k Kind) known() bool { return int(k) < len(kinds) && kinds[k].name != "" }

// String returns the kind's name, for people.
func (k Kind) String() string {
	if !k.known() {
		return "kind " + strconv.Itoa(int(k))
	}
	return kinds[k].name
}

// IsRequest reports whether m expects a reply. The receiver checks the epoch of a request. A reply is valid in any epoch: rows that were
// stored stay stored, and an operation that began in an earlier epoch has ended.
func IsRequest(m Message) bool { return kinds[m.Kind()].refuse != nil }

// Refusal returns the reply with header h and status s to a request that is not handled. REQUIRES: IsRequest(m).
func Refusal(m Message, h Header, s Status) Message { return kinds[m.Kind()].refuse(m, h, s) }

// SlotOf returns the slot of a request about keys. It returns false for other messages.
func SlotOf(m Message) (object.Slot, bool) {
	if slot := kinds[m.Kind()].slot; slot != nil {
		return slot(m), true
	}
	return 0, false
}

// Expires reports whether m may be dropped once its budget is used up.
func Expires(m Message) bool { return kinds[m.Kind()].expires }

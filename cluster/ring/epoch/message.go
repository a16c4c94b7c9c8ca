package epoch

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/paxos"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	// version is the version of the bodies. Each new field needs a new version.
	version = 1
	// reportVersion is the version of reports. Version 2 adds the epoch that the numbers are for. Version 1 is still accepted.
	reportVersion = 2
)

// kind is the kind of a body. Values are permanent: append only.
type kind uint8

const (
	kindPaxos    kind = 1 // a message of a register
	kindWant     kind = 2 // asks for the document of an epoch or a later one
	kindDocument kind = 3 // the sender's document
	kindReport   kind = 4 // the sender's progress
	kindHeard    kind = 5 // the epoch that the sender knows: the answer to a report, or to a want that cannot be met; also sent unasked
	kindCommand  kind = 6 // an operator's command, for the conductor
	kindAnswer   kind = 7 // the answer to a command
	kindLineage  kind = 8 // the document of a new lineage, for survivors of the old one
)

const (
	bodyHead = 2
	// MaxCommand bounds commands and their answers, in bytes.
	MaxCommand = 2 << 20
	// MaxBody is the length of the longest body, in bytes.
	MaxBody = bodyHead + 1 + ring.MaxText + max(ring.MaxDocument, paxos.MaxMessage, 16+MaxCommand)
)

// ErrMessage: bytes that are no body. It is wrapped.
var ErrMessage = errors.New("epoch: bad message")

type want struct {
	cluster string // empty: the sender waits for admission
	epoch   ring.Epoch
}

type report struct {
	cluster  string
	epoch    ring.Epoch
	hash     ring.Hash
	adopted  ring.Epoch
	inc, seq uint64
	progress Progress
}

type heard struct {
	cluster string
	epoch   ring.Epoch // 0: the sender waits for admission
	hash    ring.Hash
}

// passed is a forwarded command or an answer, in JSON, with the id of the command at the sending node.
type passed struct {
	inc, id uint64
	text    []byte
}

func head(dst []byte, k kind) []byte { return append(dst, version, byte(k)) }

func appendPaxos(dst []byte, x paxos.Message) []byte {
	return paxos.AppendMessage(head(dst, kindPaxos), x)
}

// appendCluster appends a cluster id. REQUIRES: it is from a document that was checked.
func appendCluster(dst []byte, id string) []byte {
	return append(append(dst, byte(len(id))), id...)
}

func appendWant(dst []byte, cluster string, epoch ring.Epoch) []byte {
	return binary.BigEndian.AppendUint64(appendCluster(head(dst, kindWant), cluster), uint64(epoch))
}

func appendDocument(dst, encoded []byte) []byte { return append(head(dst, kindDocument), encoded...) }

func appendReport(dst []byte, r report) []byte {
	dst = appendCluster(append(dst, reportVersion, byte(kindReport)), r.cluster)
	dst = append(binary.BigEndian.AppendUint64(dst, uint64(r.epoch)), r.hash[:]...)
	p := &r.progress
	for _, n := range []uint64{uint64(r.adopted), r.inc, r.seq, uint64(p.Copied), uint64(p.Empty)} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	dst = binary.BigEndian.AppendUint32(dst, p.PartitionsDone)
	dst = binary.BigEndian.AppendUint32(dst, p.PartitionsLeft)
	dst = binary.BigEndian.AppendUint64(dst, p.BytesDone)
	dst = binary.BigEndian.AppendUint64(dst, p.BytesLeft)
	return binary.BigEndian.AppendUint64(dst, uint64(p.Epoch))
}

func appendHeard(dst []byte, h heard) []byte {
	dst = appendCluster(head(dst, kindHeard), h.cluster)
	return append(binary.BigEndian.AppendUint64(dst, uint64(h.epoch)), h.hash[:]...)
}

func appendForwarded(dst []byte, k kind, p passed) []byte {
	dst = binary.BigEndian.AppendUint64(head(dst, k), p.inc)
	return append(binary.BigEndian.AppendUint64(dst, p.id), p.text...)
}

func appendLineage(dst []byte, old string, encoded []byte) []byte {
	return append(appendCluster(head(dst, kindLineage), old), encoded...)
}

// Receive handles the body of a wire.Ring. After an error nothing has changed. Only ErrConflict needs more than counting. The
// body is not kept, but must not change until Receive has returned.
func (m *Machine) Receive(now Time, from ring.NodeID, body []byte) error {
	if err := m.receive(now, from, body); err != nil {
		return fmt.Errorf("receive from node %016x: %w", from, err)
	}
	return nil
}

func (m *Machine) receive(now Time, from ring.NodeID, body []byte) error {
	if len(body) < bodyHead || len(body) > MaxBody || from == 0 || from == m.self {
		return fmt.Errorf("%w: %d bytes", ErrMessage, len(body))
	}
	k, newest := kind(body[1]), byte(version)
	if k == kindReport {
		newest = reportVersion
	}
	if body[0] < version || body[0] > newest {
		return fmt.Errorf("%w: version %d of kind %d, this node speaks %d to %d", ErrMessage, body[0], k, version, newest)
	}
	r := reader{Reader: codec.NewReader(body[bodyHead:], ErrMessage), version: body[0]}
	switch k {
	case kindPaxos:
		return m.receivePaxos(now, from, append([]byte(nil), r.Rest()...)) // registers keep values
	case kindDocument:
		return m.receiveDocument(now, from, r.Rest())
	case kindLineage:
		old := r.cluster()
		if r.Err() != nil || old == "" {
			return fmt.Errorf("%w: kind %d", ErrMessage, k)
		}
		return m.receiveLineage(now, from, old, r.Rest())
	case kindCommand, kindAnswer:
		p := passed{inc: r.Uint64(), id: r.Uint64(), text: r.Rest()}
		if r.Err() != nil || len(p.text) > MaxCommand {
			return fmt.Errorf("%w: kind %d of %d bytes", ErrMessage, k, len(body))
		}
		if k == kindCommand {
			return m.receiveCommand(now, from, p)
		}
		return m.receiveAnswer(now, p)
	default:
		return m.receiveShort(now, from, k, r)
	}
}

// receiveShort handles bodies with a cluster id and fixed fields.
func (m *Machine) receiveShort(now Time, from ring.NodeID, k kind, r reader) error {
	cluster := r.cluster()
	var do func() error
	switch k {
	case kindWant:
		w := want{cluster, ring.Epoch(r.Uint64())}
		do = func() error { m.receiveWant(from, w); return nil }
	case kindHeard:
		h := heard{cluster, ring.Epoch(r.Uint64()), r.hash()}
		do = func() error { return m.receiveHeard(now, from, h) }
	case kindReport:
		x := report{cluster: cluster, epoch: ring.Epoch(r.Uint64()), hash: r.hash(), adopted: ring.Epoch(r.Uint64()), inc: r.Uint64(), seq: r.Uint64()}
		x.progress = r.progress()
		r.Require(cluster != "" && x.epoch != 0 && x.adopted <= x.epoch)
		do = func() error { return m.receiveReport(now, from, x) }
	default:
		return fmt.Errorf("%w: kind %d", ErrMessage, k)
	}
	if r.End() != nil {
		return fmt.Errorf("%w: kind %d", ErrMessage, k)
	}
	if m.doc != nil && cluster != "" && cluster != m.doc.Cluster {
		return fmt.Errorf("%w: %.40q", ErrForeign, cluster)
	}
	return do()
}

// reader reads the fields of a body.
type reader struct {
	codec.Reader
	version byte // of the body
}

func (r *reader) progress() Progress {
	p := Progress{
		Copied: ring.Epoch(r.Uint64()), Empty: ring.Epoch(r.Uint64()),
		PartitionsDone: r.Uint32(), PartitionsLeft: r.Uint32(), BytesDone: r.Uint64(), BytesLeft: r.Uint64(),
	}
	if r.version >= 2 {
		p.Epoch = ring.Epoch(r.Uint64())
	}
	return p
}

func (r *reader) hash() (h ring.Hash) {
	copy(h[:], r.Take(len(h)))
	return h
}

func (r *reader) cluster() string { return string(r.Take(int(r.Uint8()))) }

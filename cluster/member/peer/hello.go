package peer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The kinds of frame that only links use. Values are permanent: append only.
const (
	kindHello      = wire.KindTransport + 0
	kindWelcome    = wire.KindTransport + 1
	kindPing       = wire.KindTransport + 2
	kindPong       = wire.KindTransport + 3
	kindRefusal    = wire.KindTransport + 4
	kindPiece      = wire.KindTransport + 5
	kindStatus     = wire.KindTransport + 6
	kindGeneration = wire.KindTransport + 7
	kindRequired   = wire.KindTransport + 8
)

// lowestVersion is the oldest version of frames that this node can read; wire.Version is the newest.
const lowestVersion = 1

// greetingMark follows the fixed fields of a greeting. A greeting without it has level 0.
const greetingMark = "\xff\xff"

// maxGreeting bounds a frame of the handshake, in bytes.
const maxGreeting = 512

// Refusal says why a connection was not accepted. Values are permanent: append only.
type Refusal uint8

// The refusals. The first three are never sent, since no hello was read.
const (
	RefusedGarbage  Refusal = 1  // no hello came, or something else
	RefusedCrowded  Refusal = 2  // too many connections were in their handshake
	RefusedTLS      Refusal = 3  // the TLS handshake failed
	RefusedVersion  Refusal = 4  // no common version of frames, or no common feature level
	RefusedCluster  Refusal = 5  // another cluster
	RefusedSelf     Refusal = 6  // the node's own id
	RefusedOther    Refusal = 7  // the hello names another node as its receiver
	RefusedUnknown  Refusal = 8  // no member
	RefusedIdentity Refusal = 9  // the certificate is of another node
	_               Refusal = 10 // reserved
	RefusedLeft     Refusal = 11 // the recovery of this cluster gave the node up
	RefusedRollback Refusal = 12 // one of the two nodes runs from an old copy of its data directory
	RefusedKey      Refusal = 13 // the two nodes have no key in common
	RefusedInUse    Refusal = 14 // another life of that node has a working link
	RefusedStale    Refusal = 15 // another life of that node had a later generation
	RefusedPassword Refusal = 16 // a node that waits for admission has not proved a password
	RefusedOpen     Refusal = 17 // a node that waits for admission has a password, and the cluster has none
	RefusedLax      Refusal = 18 // a node that waits for admission admits clients without a certificate, unlike the cluster
	refusalEnd      Refusal = 19 // one past the last
)

var refusalTexts = [refusalEnd]string{
	RefusedGarbage:  "no hello",
	RefusedCrowded:  "too many handshakes at once",
	RefusedTLS:      "TLS handshake failed",
	RefusedVersion:  "no common version",
	RefusedCluster:  "another cluster",
	RefusedSelf:     "this node's own id",
	RefusedOther:    "meant for another node",
	RefusedUnknown:  "not a member",
	RefusedIdentity: "certificate of another node",
	RefusedLeft:     "left behind when the ring was recovered: empty its data directory and start it with --join",
	RefusedRollback: "one of the two nodes runs from an old copy of its data directory, and will stop",
	RefusedKey:      "another gossip-key",
	RefusedInUse:    "another process with that node id is still connected",
	RefusedStale:    "it runs from an old copy of its data directory, and will stop",
	RefusedPassword: "the joining node lacks the cluster's password",
	RefusedOpen:     "the joining node has a password, and the cluster has none",
	RefusedLax:      "the joining node demands no client certificates, unlike the cluster",
}

// String returns the reason, for people.
func (r Refusal) String() string {
	if r >= refusalEnd || refusalTexts[r] == "" {
		return fmt.Sprintf("refusal %d", uint8(r))
	}
	return refusalTexts[r]
}

// RefusedError is returned when a peer refuses a hello.
type RefusedError struct{ Reason Refusal }

func (e *RefusedError) Error() string { return "peer: refused: " + e.Reason.String() }

var (
	errCopy     = errors.New("peer: answered by a copy of the node")
	errStale    = errors.New("peer: the link changed while it connected")
	errGreeting = errors.New("peer: bad greeting")
	errMeant    = errors.New("peer: answered by another node")
)

// levels are the feature levels in a greeting.
type levels struct {
	level    wire.FeatureLevel // of the sender in a hello, and of both sides in a welcome
	required wire.FeatureLevel // that the sender has passed to RequireLevel
	holds    bool              // the sender's Options.HoldsUpgrade
}

// The flags in the last byte of a greeting.
const (
	flagHolds        = 1 // levels.holds
	flagPassword     = 2 // Protection.Password
	flagCertificates = 4 // Protection.Certificates
)

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// hello is the first frame of the dialing node.
type hello struct {
	lowest, highest byte // versions of the frames it can write
	cluster         ClusterID
	from, to        object.NodeID
	inc             object.Incarnation
	status          rollback.Status
	levels
	claim
}

const (
	helloLen   = 2 + 16 + 3*8
	welcomeLen = 1 + 2*8
)

func appendHello(dst []byte, h *hello) []byte {
	body := make([]byte, 0, helloLen)
	body = append(body, h.lowest, h.highest)
	body = append(body, h.cluster[:]...)
	body = binary.BigEndian.AppendUint64(body, uint64(h.from))
	body = binary.BigEndian.AppendUint64(body, uint64(h.to))
	body = binary.BigEndian.AppendUint64(body, uint64(h.inc))
	return wire.AppendControl(dst, kindHello, appendEnd(body, h.status, h.levels, h.claim))
}

// decodeHello accepts longer bodies too: newer versions may send more fields.
func decodeHello(body []byte) (hello, error) {
	if len(body) < helloLen {
		return hello{}, fmt.Errorf("%w: hello of %d bytes", errGreeting, len(body))
	}
	h := hello{lowest: body[0], highest: body[1], cluster: ClusterID(body[2:18])}
	h.from = object.NodeID(binary.BigEndian.Uint64(body[18:]))
	h.to = object.NodeID(binary.BigEndian.Uint64(body[26:]))
	h.inc = object.Incarnation(binary.BigEndian.Uint64(body[34:]))
	var err error
	h.status, h.levels, err = parseEnd(body[helloLen:], &h.claim)
	return h, err
}

// welcome answers a hello that is accepted.
type welcome struct {
	version byte // of all frames that follow
	node    object.NodeID
	inc     object.Incarnation
	status  rollback.Status
	levels
	claim
}

func appendWelcome(dst []byte, w *welcome) []byte {
	body := append(make([]byte, 0, welcomeLen), w.version)
	body = binary.BigEndian.AppendUint64(body, uint64(w.node))
	body = binary.BigEndian.AppendUint64(body, uint64(w.inc))
	return wire.AppendControl(dst, kindWelcome, appendEnd(body, w.status, w.levels, w.claim))
}

// noMembers is an empty list of rollback.Requirements.
const noMembers = "\x00\x00"

// appendEnd appends the end of a greeting: the mark, the status, the levels, the claim and the flags. It leaves out empty fields at the end.
func appendEnd(body []byte, s rollback.Status, l levels, c claim) []byte {
	body = append(body, greetingMark...)
	members := s.Members // they follow the level, which has a fixed place
	s.Members = ""
	body = append(binary.BigEndian.AppendUint16(s.Append(body), uint16(l.level)), members...)
	end := len(body)
	if members == "" {
		body = append(body, noMembers...)
	}
	body = binary.BigEndian.AppendUint16(body, uint16(l.required))
	if l.required != 0 {
		end = len(body)
	}
	body = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(body, c.proof), c.generation)
	if c != (claim{}) {
		end = len(body)
	}
	body = append(append(body, byte(len(c.passwords))), c.passwords...)
	if c.passwords != "" {
		end = len(body)
	}
	flags := flagIf(l.holds, flagHolds) | flagIf(c.protection.Password, flagPassword) | flagIf(c.protection.Certificates, flagCertificates)
	if flags != 0 {
		return append(body, flags)
	}
	return body[:end]
}

// parseEnd reads the end of a greeting. A greeting without the mark or without a level has level 0, so that its refusal can name the
// reason. The level is limited to that of this build.
func parseEnd(end []byte, c *claim) (s rollback.Status, l levels, err error) {
	rest, marked := bytes.CutPrefix(end, []byte(greetingMark))
	if !marked {
		return s, l, nil
	}
	if s, err = rollback.ParseStatus(rest); err != nil {
		return s, l, fmt.Errorf("%w: %w", errGreeting, err)
	}
	if rest = rest[rollback.StatusLen:]; len(rest) >= 2 {
		l.level = min(wire.FeatureLevel(binary.BigEndian.Uint16(rest)), wire.OwnFeatureLevel)
		s.Members = rollback.ParseRequirements(rest[2:])
	}
	at := 2 + max(len(s.Members), len(noMembers))
	if len(rest) >= at+2 {
		l.required = min(wire.FeatureLevel(binary.BigEndian.Uint16(rest[at:])), l.level)
	}
	if at += 2; len(rest) >= at+claimLen {
		*c = claim{proof: binary.BigEndian.Uint64(rest[at:]), generation: binary.BigEndian.Uint64(rest[at+8:])}
	}
	if at += claimLen; len(rest) > at && len(rest) > at+int(rest[at]) {
		c.passwords = string(rest[at+1:][:rest[at]])
		if flags := rest[at+1+len(c.passwords):]; len(flags) > 0 {
			l.holds = flags[0]&flagHolds != 0
			c.protection = Protection{Password: flags[0]&flagPassword != 0, Certificates: flags[0]&flagCertificates != 0}
		}
	}
	return s, l, nil
}

// decodeWelcome returns the answer to a hello, or a *RefusedError. With RefusedRollback the welcome has the peer's status.
func decodeWelcome(k wire.Kind, body []byte) (welcome, error) {
	switch {
	case k == kindRefusal && body[0] == byte(RefusedRollback):
		status, err := rollback.ParseStatus(body[1:])
		return welcome{status: status}, errors.Join(&RefusedError{Reason: RefusedRollback}, err)
	case k == kindRefusal && body[0] > 0 && body[0] < byte(refusalEnd):
		return welcome{}, &RefusedError{Reason: Refusal(body[0])}
	case k != kindWelcome || len(body) < welcomeLen:
		return welcome{}, fmt.Errorf("%w: %s of %d bytes instead of a welcome", errGreeting, k, len(body))
	}
	var c claim
	status, levels, err := parseEnd(body[welcomeLen:], &c)
	return welcome{
		version: body[0], node: object.NodeID(binary.BigEndian.Uint64(body[1:])), inc: object.Incarnation(binary.BigEndian.Uint64(body[9:])),
		status: status, levels: levels, claim: c,
	}, err
}

func appendRefusal(dst []byte, r Refusal, s rollback.Status) []byte {
	body := []byte{byte(r)}
	if r == RefusedRollback {
		body = s.Append(body)
	}
	return wire.AppendControl(dst, kindRefusal, body)
}

// beat returns the body of a ping or a pong. A pong repeats the number of its ping.
func beat(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// readGreeting reads one frame of the handshake and nothing behind it.
func readGreeting(conn net.Conn) (wire.Kind, []byte, error) {
	frame := make([]byte, 5, maxGreeting)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return 0, nil, fmt.Errorf("read greeting: %w", err)
	}
	n, err := wire.FrameLen(frame)
	if err != nil {
		return 0, nil, fmt.Errorf("read greeting: %w", err)
	}
	if n > maxGreeting {
		return 0, nil, fmt.Errorf("%w: %d bytes", errGreeting, n)
	}
	frame = frame[:n]
	if _, err := io.ReadFull(conn, frame[5:]); err != nil {
		return 0, nil, fmt.Errorf("read greeting: %w", err)
	}
	return wire.Control(frame)
}

// Guard keeps nodes that run from an old copy of their data directory off the links. Links call it from any goroutine, also under their locks.
// So no method may wait, or call Links.
type Guard interface {
	// Status returns the status to send to a peer, in the handshake and with each ping.
	Status(to object.NodeID) rollback.Status
	// Admit takes in the status of a node of this cluster, which need not be a peer. It reports whether a connection with that node may begin.
	Admit(from object.NodeID, s rollback.Status) bool
}

var errRolledBack = errors.New("peer: " + RefusedRollback.String())

// sendStatusLocked queues this node's status, if it has one. REQUIRES: there is a connection out.
func (k *link) sendStatusLocked() {
	if s := k.links.guard.Status(k.id); s != (rollback.Status{}) {
		k.queue.control(kindStatus, s.Append(nil))
	}
}

// receiveStatus takes in a status frame. The connection stays, since the frame may be older than a round that the peer has passed meanwhile.
// A peer that is rolled back learns that from this node's next status, and stops.
func (k *link) receiveStatus(body []byte) error {
	s, err := rollback.ParseStatus(body)
	if err != nil {
		return fmt.Errorf("%w: %w", wire.ErrUnknown, err)
	}
	k.links.guard.Admit(k.id, s)
	return nil
}

// Release is what a handshake has shown about a peer's upgrade.
type Release struct {
	Level wire.FeatureLevel // the highest level that both nodes have
	Holds bool              // the peer's Options.HoldsUpgrade
}

// Release returns the result of the last handshake with a peer. known is false if there was none since this node started.
func (l *Links) Release(id object.NodeID) (r Release, known bool) {
	if k := (*l.links.Load())[id]; k != nil {
		if last := k.release.Load(); last != nil {
			return *last, true
		}
	}
	return Release{}, false
}

// RequiredBy returns the highest level that a peer has required of all nodes.
func (l *Links) RequiredBy(id object.NodeID) wire.FeatureLevel {
	if k := (*l.links.Load())[id]; k != nil {
		return wire.FeatureLevel(k.required.Load())
	}
	return 0
}

// ErrOldRelease refuses a peer below wire.OldestFeatureLevel, or below the level of RequireLevel.
var ErrOldRelease = errors.New("it runs an earlier release, which cannot share a cluster with this release: restart all nodes with this release")

// RequireLevel ends the connections of peers below a level, and refuses such peers from now on. The other peers learn the level.
func (l *Links) RequireLevel(level wire.FeatureLevel) {
	l.minLevel.Store(uint32(level))
	for _, k := range *l.links.Load() {
		k.mu.Lock()
		halves := []*half{k.in, k.out}
		if k.out != nil {
			k.sendRequiredLocked()
			k.wakeLocked()
		}
		k.mu.Unlock()
		closeAll(slices.DeleteFunc(halves, func(h *half) bool { return h == nil || !l.outdated(h.level) }))
	}
}

// sendRequiredLocked queues the required level if it has risen since the hello. REQUIRES: there is a connection out.
func (k *link) sendRequiredLocked() {
	if level := k.links.required(); level > k.out.toldRequired {
		k.out.toldRequired = level
		k.queue.control(kindRequired, beat(uint64(level)))
	}
}

// receiveRequired takes in a required level that came over h.
func (k *link) receiveRequired(h *half, level uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.raiseRequiredLocked(wire.FeatureLevel(min(level, uint64(h.level))))
}

// raiseRequiredLocked keeps the highest level, because a greeting can be handled after a frame that the peer has sent later.
func (k *link) raiseRequiredLocked(level wire.FeatureLevel) {
	k.required.Store(max(k.required.Load(), uint32(level)))
}

// greetLocked takes in the levels of a successful handshake.
func (k *link) greetLocked(peer levels) {
	k.raiseRequiredLocked(peer.required)
	k.release.Store(&Release{Level: peer.level, Holds: peer.holds})
}

// levelsWith returns the levels for a greeting of this node.
func (l *Links) levelsWith(level wire.FeatureLevel) levels {
	return levels{level: level, required: l.required(), holds: l.holdsUpgrade != nil && l.holdsUpgrade()}
}

func (l *Links) outdated(level wire.FeatureLevel) bool {
	return level < max(l.required(), wire.OldestFeatureLevel)
}

func (l *Links) required() wire.FeatureLevel { return wire.FeatureLevel(l.minLevel.Load()) }

package gossip

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	metaVersion = 1
	metaMax     = 512 // memberlist.MetaMaxSize
	maxUnheard  = 16
	maxKeys     = 2 // the one in use, and the next or the last
	maxPlace    = 63
	maxWeight   = 1_000_000
	maxHost     = 253 // of a DNS name
	noAddress   = 255

	flagLeaving  = 1
	flagSettled  = 2
	flagWaiting  = 4
	flagReplaces = 128
	flagFull     = 64
	// sicknessShift places Meta.Sickness in the flags.
	sicknessShift = 3

	// optionNoClusterCommands is in the byte of options, because the byte of flags is full.
	optionNoClusterCommands = 1

	metaHead = 2 + 3*8 + 2*4 // up to and with the weight
)

// ErrMeta is in the chain of every error about bad meta bytes, and about a Meta that cannot be encoded.
var ErrMeta = errors.New("gossip: bad meta")

// announcement is all that travels in the meta bytes.
type announcement struct {
	Meta
	incarnation object.Incarnation
	leaving     bool
	settled     bool // it has joined another node, or another node has joined it
	unheard     []object.NodeID
}

// appendTo appends at most metaMax bytes. REQUIRES: Check passed, and the lists are within their bounds.
func (a *announcement) appendTo(dst []byte) []byte {
	fitted := a.fitted()
	return fitted.appendUncut(dst)
}

// appendUncut appends every field. Only a description without a tail ends where the space ends.
func (a *announcement) appendUncut(dst []byte) []byte {
	limit := len(dst) + metaMax
	flags := byte(a.Sickness&sickness.MaxState) << sicknessShift
	if a.DiskFull {
		flags |= flagFull
	}
	if a.leaving {
		flags |= flagLeaving
	}
	if a.settled {
		flags |= flagSettled
	}
	if a.Waiting {
		flags |= flagWaiting
	}
	if a.Replaces != "" {
		flags |= flagReplaces
	}
	dst = append(dst, metaVersion, flags)
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.incarnation))
	dst = binary.BigEndian.AppendUint64(dst, a.Epoch)
	dst = binary.BigEndian.AppendUint64(dst, a.RingHash)
	dst = binary.BigEndian.AppendUint32(dst, a.Load)
	dst = binary.BigEndian.AppendUint32(dst, a.Weight)
	before := ""
	for _, addr := range []string{a.Client, a.Forward, a.Peer} {
		dst, before = appendAddress(dst, addr, before)
	}
	dst = appendText(appendText(dst, a.Rack), a.DC)
	dst = append(dst, 0) // the reserved list
	dst = append(dst, byte(len(a.unheard)))
	for _, id := range a.unheard {
		dst = binary.BigEndian.AppendUint64(dst, uint64(id))
	}
	dst = binary.BigEndian.AppendUint64(dst, a.Lineage)
	dst = binary.BigEndian.AppendUint16(dst, uint16(a.OneSlot))
	if !a.hasTail() {
		return a.valid().appendWithin(dst, limit, before)
	}
	dst = append(dst, slices.Concat(a.valid().fields(before)...)...)
	if a.Replaces != "" {
		dst = appendText(dst, a.Replaces)
	}
	if a.Replica != "" || a.hasOptions() {
		dst, _ = appendAddress(dst, a.Replica, a.clientHost())
	}
	if a.hasOptions() {
		dst = a.appendOptions(dst)
	}
	return dst
}

func (m Meta) hasOptions() bool { return m.NoClusterCommands || m.Placement != 0 }

func (m Meta) appendOptions(dst []byte) []byte {
	var options byte
	if m.NoClusterCommands {
		options |= optionNoClusterCommands
	}
	if m.Placement == 0 {
		return append(dst, options)
	}
	return append(dst, options, m.Placement)
}

// hasTail reports whether any field follows the description.
func (m Meta) hasTail() bool { return m.Replaces != "" || m.Replica != "" || m.hasOptions() }

// clientHost returns the host of Client; empty if there is none.
func (m Meta) clientHost() string {
	host, _, _ := splitAddress(m.Client)
	return host
}

// valid returns the description without its invalid fields.
func (d Description) valid() Description {
	if !isPlace(d.Name) {
		d.Name = ""
	}
	if !isPlace(d.Version) {
		d.Version = ""
	}
	if _, _, err := splitAddress(d.Admin); err != nil {
		d.Admin = ""
	}
	return d
}

// appendWithin appends as many fields as keep dst within limit. before is the host of the address before.
func (d Description) appendWithin(dst []byte, limit int, before string) []byte {
	if d == (Description{}) {
		return dst
	}
	for _, field := range d.fields(before) {
		if len(dst)+len(field) > limit {
			break
		}
		dst = append(dst, field...)
	}
	return dst
}

func (d Description) fields(before string) [][]byte {
	admin, _ := appendAddress(nil, d.Admin, before)
	return [][]byte{appendText(nil, d.Name), appendText(nil, d.Version), admin}
}

func appendText(dst []byte, text string) []byte { return append(append(dst, byte(len(text))), text...) }

func appendAddress(dst []byte, addr, before string) ([]byte, string) {
	if addr == "" {
		return append(dst, noAddress), before
	}
	host, port, _ := splitAddress(addr)
	if host == before {
		dst = append(dst, 0)
	} else {
		dst = append(append(dst, byte(len(host))), host...)
	}
	return binary.BigEndian.AppendUint16(dst, port), host
}

// Check returns an error that names the field which cannot be announced.
func (m Meta) Check() error {
	for _, f := range []struct{ name, addr string }{{"client", m.Client}, {"forward", m.Forward}, {"replica", m.Replica}, {"peer", m.Peer}} {
		if f.addr == "" {
			continue
		}
		if _, _, err := splitAddress(f.addr); err != nil {
			return fmt.Errorf("%w: %s address %q: %w", ErrMeta, f.name, f.addr, err)
		}
	}
	if !isPlace(m.Rack) {
		return fmt.Errorf("%w: rack %q: want at most %d bytes of printable text", ErrMeta, m.Rack, maxPlace)
	}
	if !isPlace(m.DC) {
		return fmt.Errorf("%w: datacenter %q: want at most %d bytes of printable text", ErrMeta, m.DC, maxPlace)
	}
	if m.Weight == 0 || m.Weight > maxWeight {
		return fmt.Errorf("%w: weight %d: want 1..%d", ErrMeta, m.Weight, maxWeight)
	}
	if !isReference(m.Replaces) {
		return fmt.Errorf("%w: member to replace %q: want a name, an id or an address", ErrMeta, m.Replaces)
	}
	return m.checkSpace(leastListSpace)
}

func splitAddress(addr string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return "", 0, errors.New("want a port of 1..65535")
	}
	if !isHost(host) {
		return "", 0, errors.New("want an IP address or a DNS name")
	}
	if net.JoinHostPort(host, strconv.Itoa(int(n))) != addr {
		return "", 0, errors.New("want it written as " + net.JoinHostPort(host, strconv.Itoa(int(n))))
	}
	return host, uint16(n), nil
}

// isHost bounds what reaches clients in the replies of CLUSTER: no spaces, commas or line ends, and not empty.
func isHost(s string) bool {
	if s == "" || len(s) > maxHost {
		return false
	}
	for _, c := range []byte(s) {
		letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !letter && c != '.' && c != '-' && c != '_' && c != ':' && c != '%' {
			return false
		}
	}
	return true
}

// isReference reports whether s is empty, or could be a node's name, id or address.
func isReference(s string) bool {
	return len(s) <= maxSeedLen && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}

func isPlace(s string) bool {
	return len(s) <= maxPlace && utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

// parseAnnouncement reads meta bytes. It keeps no part of b.
func parseAnnouncement(b []byte) (announcement, error) {
	var a announcement
	if len(b) < metaHead || len(b) > metaMax {
		return a, fmt.Errorf("%w: %d bytes, want %d..%d", ErrMeta, len(b), metaHead, metaMax)
	}
	if b[0] != metaVersion {
		return a, fmt.Errorf("%w: version %d, this node reads %d", ErrMeta, b[0], metaVersion)
	}
	a.DiskFull = b[1]&flagFull != 0
	a.leaving, a.settled = b[1]&flagLeaving != 0, b[1]&flagSettled != 0
	a.Waiting, a.Sickness = b[1]&flagWaiting != 0, sickness.State(b[1]>>sicknessShift)&sickness.MaxState
	r := metaReader{Reader: codec.NewReader(b[2:], ErrMeta)}
	a.incarnation = object.Incarnation(r.Uint64())
	a.Epoch, a.RingHash, a.Load, a.Weight = r.Uint64(), r.Uint64(), r.Uint32(), r.Uint32()
	a.Client, a.Forward, a.Peer = r.address(), r.address(), r.address()
	a.Rack, a.DC = r.text(r.Uint8()), r.text(r.Uint8())
	r.Take(4 * int(r.Uvarint(maxKeys))) // the reserved list
	for range r.Uvarint(maxUnheard) {
		id, n := object.NodeID(r.Uint64()), len(a.unheard)
		r.Require(id != 0 && (n == 0 || id > a.unheard[n-1])) // ascending, so that no node is listed twice
		a.unheard = append(a.unheard, id)
	}
	// Releases before commit c0c2524 may lack the last two fields. Such a node must be seen, so that its link is refused with a reason.
	if r.Len() > 0 {
		a.Lineage = r.Uint64()
	}
	if r.Len() > 0 {
		a.OneSlot = object.OneSlotDBs(r.Uint16())
	}
	if r.Err() != nil {
		return announcement{}, fmt.Errorf("%w: cut short or out of bounds", ErrMeta)
	}
	if err := a.Check(); err != nil {
		return announcement{}, err
	}
	a.Description = r.description()
	if b[1]&flagReplaces != 0 {
		a.Replaces = r.text(r.Uint8())
		if r.Err() != nil || a.Check() != nil {
			return announcement{}, fmt.Errorf("%w: the member to replace is unreadable", ErrMeta)
		}
	}
	if r.Len() > 0 {
		r.host = a.clientHost()
		a.Replica = r.address()
		if r.Len() > 0 {
			a.NoClusterCommands = r.Uint8()&optionNoClusterCommands != 0
		}
		if r.Len() > 0 {
			a.Placement = r.Uint8()
		}
		if r.Err() != nil || a.Check() != nil {
			a.Replica, a.NoClusterCommands, a.Placement = "", false, 0 // the node must be seen all the same
		}
	}
	return a, nil
}

// metaReader reads fields of varying length.
type metaReader struct {
	codec.Reader
	host string // of the address before
}

func (r *metaReader) text(n uint8) string { return string(r.Take(int(n))) }

// description reads the fields that are complete. It never fails, since a node must be seen whatever its name is.
func (r *metaReader) description() (d Description) {
	d.Name, d.Version = r.text(r.Uint8()), r.text(r.Uint8())
	if admin := r.address(); r.Err() == nil {
		d.Admin = admin
	}
	return d.valid()
}

func (r *metaReader) address() string {
	n := r.Uint8()
	if n == noAddress {
		return ""
	}
	if n > 0 {
		r.host = r.text(n)
	}
	r.Require(r.host != "")
	return net.JoinHostPort(r.host, strconv.Itoa(int(r.Uint16())))
}

// sameButLoad says whether two announcements differ in nothing, or in load alone.
func (a *announcement) sameButLoad(b *announcement) bool {
	m, n := a.Meta, b.Meta
	m.Load, n.Load = 0, 0
	return m == n && a.incarnation == b.incarnation && a.leaving == b.leaving && a.settled == b.settled &&
		slices.Equal(a.unheard, b.unheard)
}

// The meta bytes have space for a DNS name only once. The functions below decide what a node with long addresses leaves out.

const (
	// fullListSpace is the space for the longest lists.
	fullListSpace = maxKeys*4 + maxUnheard*8
	// leastListSpace is the space for four unheard nodes. It also suffices for an empty description and a digest.
	leastListSpace = 4 * 8

	digestBytes = 8
	digestLen   = 1 + 2*digestBytes
)

// digest returns the short form of a reference to a member. No name, id or address begins with #.
func digest(reference string) string {
	if len(reference) <= digestLen {
		return reference
	}
	sum := sha256.Sum256([]byte(reference))
	return "#" + hex.EncodeToString(sum[:digestBytes])
}

// Refers reports whether a Meta.Replaces stands for a name, an id or an address.
func Refers(replaces, text string) bool {
	return replaces == text || len(replaces) == digestLen && replaces == digest(text)
}

// checkSpace returns an error unless the addresses and labels leave some bytes for the lists, and Replaces can be announced.
func (m Meta) checkSpace(lists int) error {
	bare := m
	bare.Replaces, bare.Description = "", Description{}
	n := bare.size() + lists
	if _, ok := m.formWithin(metaMax); !ok {
		n = max(n, m.size())
	}
	if n > metaMax {
		return fmt.Errorf("%w: %d bytes, want at most %d: shorten addresses, rack or datacenter", ErrMeta, n, metaMax)
	}
	return nil
}

// size returns the length of the meta bytes with empty lists. A description counts only if a tail follows it.
func (m Meta) size() int {
	if !m.hasTail() {
		m.Description = Description{}
	}
	a := announcement{Meta: m}
	return len(a.appendUncut(nil))
}

// formWithin returns the most complete form of m whose size is within limit. It gives up the description before the text of Replaces,
// because an operator cannot read a digest.
func (m Meta) formWithin(limit int) (form Meta, ok bool) {
	if !m.hasTail() {
		return m, m.size() <= limit
	}
	// A node whose Replaces is its own name or address may simply join, so the other nodes must see that name or address.
	own := func(d Description) bool {
		return m.Replaces != "" && slices.Contains([]string{d.Name, d.Admin}, m.Replaces)
	}
	d, form := m.Description, m
	for _, form.Replaces = range []string{m.Replaces, digest(m.Replaces)} {
		for _, form.Description = range []Description{d, {Name: d.Name, Version: d.Version}, {Name: d.Name}, {}} {
			if len(form.Replaces) <= maxHost && own(form.Description) == own(d) && form.size() <= limit {
				return form, true
			}
		}
	}
	return m, false
}

// fitted returns the announcement as other nodes get it. It leaves space for the longest lists, if there is such a form.
func (a *announcement) fitted() announcement {
	fitted := *a
	form, ok := a.formWithin(metaMax - fullListSpace)
	if !ok && a.Replaces == "" {
		form, ok = a.formWithin(metaMax - leastListSpace)
	}
	if !ok {
		form, _ = a.formWithin(metaMax)
	}
	room := max(metaMax-form.size(), 0) / 8
	fitted.Meta, fitted.unheard = form, a.unheard[:min(len(a.unheard), room)]
	return fitted
}

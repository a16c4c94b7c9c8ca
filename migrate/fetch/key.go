package fetch

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp/rdb"
)

// Moment is a time that may be known only roughly, because the server told it as a duration from now.
type Moment struct {
	At    int64 // ms since the Unix epoch; 0 for never
	Slack int64 // ms by which At may be wrong
}

// Near reports whether two moments can be the same.
func (m Moment) Near(o Moment) bool {
	return (m.At == 0) == (o.At == 0) && max(m.At-o.At, o.At-m.At) <= m.Slack+o.Slack
}

// Key is the state of a key. The zero value is a key that does not exist.
type Key struct {
	Exists  bool
	Expiry  Moment
	Payload []byte // of DUMP
	NoDump  error  // the server's refusal to dump this key; Payload is empty then
}

// LengthCommand returns the command that counts the elements or bytes of a key whose TYPE is kind; "" if the type is unknown.
func LengthCommand(kind string) string {
	switch kind {
	case "string":
		return "STRLEN"
	case "list":
		return "LLEN"
	case "set":
		return "SCARD"
	case "zset":
		return "ZCARD"
	case "hash":
		return "HLEN"
	case "stream":
		return "XLEN"
	}
	return ""
}

func forEach(keys []string, command func(key string) Command) []Command {
	commands := make([]Command, len(keys))
	for i, key := range keys {
		commands[i] = command(key)
	}
	return commands
}

// Types returns the TYPE of each key, or rdb.ExpiringSetName. Only DUMP shows whether any member has a TTL, so Types dumps the sets of a
// server that allows such TTLs.
func (s *Server) Types(ctx context.Context, db int, keys []string) ([]string, error) {
	kinds, err := s.plainTypes(ctx, db, keys)
	if err != nil || !s.server.Info.HasMemberTTLs() {
		return kinds, err
	}
	var sets []string
	var places []int
	for i, kind := range kinds {
		if kind == "set" {
			sets = append(sets, keys[i])
			places = append(places, i)
		}
	}
	sizes, err := s.Sizes(ctx, db, sets)
	if err != nil {
		return nil, err
	}
	for from, to := range Batches(sizes) {
		dumps, err := s.Dump(ctx, db, sets[from:to])
		if err != nil {
			return nil, err
		}
		for i, k := range dumps {
			kinds[places[from+i]] = cmp.Or(rdb.ForeignType(k.Payload), "set")
		}
	}
	return kinds, nil
}

func (s *Server) plainTypes(ctx context.Context, db int, keys []string) ([]string, error) {
	replies, err := s.Do(ctx, db, forEach(keys, func(key string) Command { return On("TYPE", key) })...)
	kinds := make([]string, len(replies))
	for i, reply := range replies {
		kinds[i] = Text(reply)
	}
	return kinds, err
}

// Sizes estimates the bytes of each key, without reading it. The size is 0 if and only if the key does not exist.
func (s *Server) Sizes(ctx context.Context, db int, keys []string) ([]int64, error) {
	if !s.hasMemoryUsage {
		return s.sizesByLength(ctx, db, keys)
	}
	replies, err := s.Do(ctx, db, forEach(keys, func(key string) Command { return Sub("MEMORY", "USAGE", key) })...)
	if err != nil {
		return nil, err
	}
	sizes := make([]int64, len(replies))
	var unsized []string // Kvrocks also answers nil for a type that it cannot measure
	var asked []int
	for i, reply := range replies {
		if reply != nil {
			sizes[i] = max(Int(reply), 1)
		} else {
			unsized, asked = append(unsized, keys[i]), append(asked, i)
		}
	}
	found, err := s.Expiries(ctx, db, unsized)
	for j, k := range found {
		if k.Exists {
			sizes[asked[j]] = 1
		}
	}
	return sizes, err
}

func (s *Server) sizesByLength(ctx context.Context, db int, keys []string) ([]int64, error) {
	const elementBytes = 100
	kinds, err := s.plainTypes(ctx, db, keys)
	if err != nil {
		return nil, err
	}
	sizes := make([]int64, len(keys))
	var commands []Command
	var asked []int
	for i, kind := range kinds {
		if kind != "none" {
			sizes[i] = 1
		}
		if name := LengthCommand(kind); name != "" {
			commands, asked = append(commands, On(name, keys[i])), append(asked, i)
		}
	}
	lengths, err := s.Pipeline(ctx, db, commands) // a key whose type has just changed counts as small
	for j, length := range lengths {
		if i := asked[j]; kinds[i] == "string" {
			sizes[i] += Int(length)
		} else {
			sizes[i] += Int(length) * elementBytes
		}
	}
	return sizes, err
}

// Batches splits keys of the given sizes into ranges [from, to) of up to 4 MB. A larger key is a range of its own.
func Batches(sizes []int64) iter.Seq2[int, int] {
	const limit = 4 << 20
	return func(yield func(from, to int) bool) {
		for from := 0; from < len(sizes); {
			to, sum := from+1, sizes[from]
			for ; to < len(sizes) && sum+sizes[to] <= limit; to++ {
				sum += sizes[to]
			}
			if !yield(from, to) {
				return
			}
			from = to
		}
	}
}

// Dump returns the keys with their payloads.
func (s *Server) Dump(ctx context.Context, db int, keys []string) ([]Key, error) {
	return s.read(ctx, db, keys, true)
}

// Expiries returns the keys without their payloads.
func (s *Server) Expiries(ctx context.Context, db int, keys []string) ([]Key, error) {
	return s.read(ctx, db, keys, false)
}

func (s *Server) read(ctx context.Context, db int, keys []string, dump bool) ([]Key, error) {
	// A server without PEXPIRETIME also sends TTLs to its replicas as durations, so theirs end later by the lag.
	const lagMs = 2000
	const missing, never = -2, -1
	expiry := "PTTL"
	if s.hasExpireTime {
		expiry = "PEXPIRETIME"
	}
	commands := make([]Command, 0, 2*len(keys))
	for _, key := range keys {
		if dump {
			commands = append(commands, On("DUMP", key))
		}
		commands = append(commands, On(expiry, key))
	}
	before := s.Now()
	replies, err := s.Pipeline(ctx, db, commands)
	if err != nil {
		return nil, err
	}
	after, found := s.Now(), make([]Key, len(keys))
	for i := range found {
		k := Key{Exists: true}
		if dump {
			k.NoDump = Refusal(replies[0])
			k.Exists, k.Payload, replies = replies[0] != nil, []byte(Text(replies[0])), replies[1:]
		}
		if err := Refusal(replies[0]); err != nil {
			return nil, fmt.Errorf("%s %q: %w", expiry, keys[i], err)
		}
		ms := Int(replies[0])
		switch replies = replies[1:]; {
		case !k.Exists || ms == missing:
			continue
		case ms == never:
		case s.hasExpireTime:
			k.Expiry = Moment{At: ms}
		default:
			k.Expiry = Moment{At: after + ms, Slack: after - before + lagMs}
		}
		found[i] = k
	}
	return found, nil
}

// ID returns a reply that is the id of a stream's entry.
func ID(reply any) (id rdb.ID, ok bool) {
	first, second, _ := strings.Cut(Text(reply), "-")
	ms, err := strconv.ParseUint(first, 10, 64)
	seq, err2 := strconv.ParseUint(second, 10, 64)
	return rdb.ID{Ms: ms, Seq: seq}, err == nil && err2 == nil
}

// IDText returns an id as commands take it.
func IDText(id rdb.ID) string { return fmt.Sprintf("%d-%d", id.Ms, id.Seq) }

// NextID returns the id after the given one, since Redis 5 has no exclusive ranges.
func NextID(id rdb.ID) (after rdb.ID, exists bool) {
	if id.Seq < math.MaxUint64 {
		return rdb.ID{Ms: id.Ms, Seq: id.Seq + 1}, true
	}
	return rdb.ID{Ms: id.Ms + 1}, id.Ms < math.MaxUint64
}

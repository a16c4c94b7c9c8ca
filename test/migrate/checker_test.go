//go:build blackbox

package migrate

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// The checker knows nothing of package compare or of DUMP. It reads every key whole, with the commands of an application.

type place struct {
	db  int
	key string
}

type content struct{ kind, text string }

// picture is all that a site holds.
type picture struct {
	keys      map[place]content
	libraries []string
	fieldTTLs bool
}

// photograph reads a site that is not written. Keys that earlier has are read as the type that they have there, which saves a command;
// the server refuses the read if the type differs. earlier may be nil.
func photograph(s *site, earlier *picture) *picture {
	s.t.Helper()
	p := &picture{keys: map[place]content{}, fieldTTLs: s.hasFieldTTLs()}
	var known map[place]content
	if earlier != nil {
		known = earlier.keys
	}
	databases := 16
	if s.cluster() {
		databases = 1
	}
	for master := range s.addrs {
		for db := range databases {
			for cursor, more := uint64(0), true; more; more = cursor != 0 {
				keys, next, err := s.client(master, db).Scan(s.t.Context(), cursor, "", 1000).Result()
				must(s.t, err)
				cursor = next
				p.read(s, db, keys, known)
			}
		}
	}
	libraries, err := s.client(0, 0).Do(s.t.Context(), "FUNCTION", "LIST", "WITHCODE").Slice()
	must(s.t, err)
	for _, library := range libraries {
		p.libraries = append(p.libraries, fields(library)["library_code"].(string))
	}
	slices.Sort(p.libraries)
	return p
}

func (p *picture) read(s *site, db int, keys []string, known map[place]content) {
	type reading struct {
		kind                             string
		asked, value, expiry, fieldTimes *redis.Cmd
	}
	all, b := make([]reading, len(keys)), s.batch()
	for i, key := range keys {
		if all[i].kind = known[place{db, key}].kind; all[i].kind == "" {
			all[i].asked = b.on(db, "TYPE", key)
		}
	}
	b.mustSend()
	for i, key := range keys {
		r := &all[i]
		if r.asked != nil {
			r.kind = r.asked.Val().(string)
		}
		r.value, r.expiry = b.add(db, key, readCommand(r.kind, key)...), b.on(db, "PEXPIRETIME", key)
	}
	for _, c := range b.send() {
		if !redis.HasErrorPrefix(c.Err(), "WRONGTYPE") {
			s.t.Fatalf("%q: %v", c.Args(), c.Err())
		}
	}
	for i, key := range keys {
		if r := &all[i]; r.kind == "hash" && p.fieldTTLs && r.value.Val() != nil {
			var names []any
			for name := range fields(r.value.Val()) {
				names = append(names, name)
			}
			r.fieldTimes = b.on(db, "HPEXPIRETIME", key, append([]any{"FIELDS", len(names)}, names...)...)
		}
	}
	b.mustSend()
	for i, r := range all {
		if r.expiry.Val() == int64(-2) { // SCAN may list a key that has expired
			continue
		}
		text := "another type"
		if r.value.Err() == nil {
			text = describe(r.kind, r.value.Val()) + describeFieldTimes(r.fieldTimes)
		}
		if len(text) > 100 {
			text = fmt.Sprintf("%s... %d bytes, %.8x", text[:60], len(text), sha256.Sum256([]byte(text)))
		}
		p.keys[place{db, keys[i]}] = content{r.kind, fmt.Sprint(text, ", expires ", r.expiry.Val())}
	}
}

func readCommand(kind, key string) []any {
	switch kind {
	case "list":
		return []any{"LRANGE", key, 0, -1}
	case "set":
		return []any{"SMEMBERS", key}
	case "zset":
		return []any{"ZRANGE", key, 0, -1, "WITHSCORES"}
	case "hash":
		return []any{"HGETALL", key}
	case "stream":
		return []any{"XINFO", "STREAM", key, "FULL", "COUNT", 0}
	}
	return []any{"GET", key}
}

func fields(reply any) map[string]any {
	items, byName := reply.([]any), map[string]any{}
	for i := 0; i < len(items); i += 2 {
		byName[items[i].(string)] = items[i+1]
	}
	return byName
}

func describe(kind string, reply any) string {
	var parts []string
	switch kind {
	case "string":
		if text := reply.(string); strings.HasPrefix(text, "HYLL") {
			return describeRegisters(text)
		}
		return reply.(string)
	case "stream":
		return describeStream(fields(reply))
	case "hash":
		for name, value := range fields(reply) {
			parts = append(parts, strconv.Quote(name)+"="+strconv.Quote(value.(string)))
		}
	default:
		for i, item := range reply.([]any) {
			text := item.(string)
			if score, err := strconv.ParseFloat(text, 64); kind == "zset" && i%2 == 1 && err == nil {
				text = strconv.FormatFloat(score, 'g', -1, 64)
			}
			parts = append(parts, strconv.Quote(text))
		}
	}
	if kind == "hash" || kind == "set" {
		slices.Sort(parts)
	}
	return strings.Join(parts, " ")
}

func describeFieldTimes(reply *redis.Cmd) string {
	if reply == nil {
		return ""
	}
	var parts []string
	for i, at := range reply.Val().([]any) {
		if at != int64(-1) {
			parts = append(parts, fmt.Sprintf(" %q until %d", reply.Args()[4+i], at))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, "")
}

// describeRegisters lists the registers of a HyperLogLog that are not 0.
func describeRegisters(value string) string {
	const header, registers = 16, 16384
	var out []byte
	set := func(index int, rank byte) {
		if rank != 0 {
			out = fmt.Appendf(out, "%d:%d ", index, rank)
		}
	}
	body := value[header:] + "\x00"
	if dense := value[4] == 0; dense {
		for i := range registers {
			at, shift := i*6/8, i*6%8
			set(i, (body[at]>>shift|body[at+1]<<(8-shift))&63)
		}
		return string(out)
	}
	for index := 0; index < registers; body = body[1:] {
		switch op := body[0]; op >> 6 {
		case 0:
			index += int(op) + 1
		case 1:
			body = body[1:]
			index += int(op&63)<<8 + int(body[0]) + 1
		default:
			for range op&3 + 1 {
				set(index, op>>2&31+1)
				index++
			}
		}
	}
	return string(out)
}

// describeStream leaves out the times of consumers and entries-read, which Redis does not replicate.
func describeStream(s map[string]any) string {
	text := fmt.Sprintf("%v %v %v %q", s["last-generated-id"], s["max-deleted-entry-id"], s["entries-added"], s["entries"])
	for _, group := range s["groups"].([]any) {
		g := fields(group)
		text += fmt.Sprintf(" group %q at %v pending %v", g["name"], g["last-delivered-id"], g["pending"])
		for _, consumer := range g["consumers"].([]any) {
			text += fmt.Sprintf(" consumer %q", fields(consumer)["name"])
		}
	}
	return text
}

// differences returns a line for each key that differs.
func differences(want, got *picture) map[place]string {
	found := map[place]string{}
	for _, p := range []*picture{want, got} {
		for at := range p.keys {
			if want.keys[at] != got.keys[at] {
				found[at] = fmt.Sprintf("db %d %q:\n\twant %q\n\tgot  %q", at.db, at.key, want.keys[at], got.keys[at])
			}
		}
	}
	if !slices.Equal(want.libraries, got.libraries) {
		found[place{db: -1}] = fmt.Sprintf("function libraries:\n\twant %q\n\tgot  %q", want.libraries, got.libraries)
	}
	return found
}

// check fails the test unless a site holds what the picture shows.
func check(want *picture, s *site, name string) {
	s.t.Helper()
	var lines []string
	for _, line := range differences(want, photograph(s, want)) {
		lines = append(lines, line)
	}
	if slices.Sort(lines); len(lines) > 0 {
		s.t.Fatalf("%d keys of %s differ:\n%s", len(lines), name, strings.Join(lines[:min(len(lines), 20)], "\n"))
	}
}

func TestCheckerFindsWhatWasPlanted(t *testing.T) {
	t.Parallel()
	source, target := startPair(t)
	planted := plantAll(source, target, false)
	loadLibrary(source, "add", "1")
	loadLibrary(target, "add", "2")
	want := photograph(source, nil)
	found := differences(want, photograph(target, want))
	for key, p := range planted {
		if line, differs := found[place{0, key}]; differs != (p.cause != same) {
			t.Errorf("%q: differs is %t %s", key, differs, line)
		}
	}
	if found[place{db: -1}] == "" {
		t.Error("the library does not differ")
	}
}

//go:build blackbox

package migrate

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// familySize is how many keys share a hash tag. A family has keys of all types.
const familySize = 20

// data is the shape of a source's keys.
type data struct {
	families  int
	elements  int // of a large key
	cluster   bool
	fieldTTLs bool
	prefix    string // of all keys, so that two sources can share a database
}

type family struct {
	db  int
	tag string
}

func (d data) family(i int) family {
	f := family{tag: d.prefix + "{" + strconv.Itoa(i) + "}:"}
	if !d.cluster {
		f.db = [10]int{7: 1, 9: 15}[i%10]
	}
	return f
}

func (f family) key(name string) string { return f.tag + name }

// large is the family of the large keys.
func (d data) large() family { return family{tag: d.prefix + "{large}:"} }

const aDay = 24 * time.Hour / time.Millisecond

func (d data) fill(s *site) {
	loadLibrary(s, "add", "3")
	loadLibrary(s, "subtract", "-1")
	b := s.batch()
	for i := range d.families {
		if d.fillFamily(b, i); i%200 == 199 {
			b.mustSend()
		}
	}
	b.on(0, "SET", d.prefix, "the key without a name")
	d.fillLarge(b)
	b.mustSend()
}

func (d data) fillFamily(b *batch, i int) {
	f := d.family(i)
	on := func(command, name string, rest ...any) { b.on(f.db, command, f.key(name), rest...) }
	on("SET", "text", fmt.Sprint("value of ", i))
	on("SET", "empty", "")
	on("SET", "page", strings.Repeat("compressible ", 1+i%20))
	on("SET", "cached", i, "PX", int64(aDay)+int64(i))
	on("SET", "\x00\xff\r\n \"é", "\x00\xfe\r\n")
	on("SET", "counter", i-1000)
	on("SET", "balance", 1.5)
	on("SET", "log", "start")
	on("SET", "session", 1)
	on("SETBIT", "bitmap", i%1000, 1)
	on("PFADD", "visitors", i, i+1, "x")
	on("GEOADD", "places", float64(i%360)-179.5, float64(i%170)-84.5, "here", 13.4, 52.5, "there")
	on("RPUSH", "queue", "a", i, "", -70000)
	on("RPUSH", "done", i)
	on("SADD", "numbers", 1, 2, 3, i, 1<<40)
	on("SADD", "tags", "red", "green", i)
	on("ZADD", "scores", 0.1, "ann", i, "bob", "-inf", "cy")
	on("HSET", "user", "name", "ann", "visits", i, "\x00", "")
	on("PEXPIRE", "user", int64(aDay))
	on("HSET", "tokens", "stays", 1, "expires", i)
	if d.fieldTTLs {
		on("HPEXPIRE", "tokens", int64(aDay), "FIELDS", 1, "expires")
	}
	for n := range 3 {
		on("XADD", "events", "*", "n", n)
	}
	b.script(f.db, f.key("events"), "XGROUP CREATE K g 0; XGROUP CREATECONSUMER K g b; XREADGROUP GROUP g a COUNT 2 STREAMS K >")
}

func (d data) fillLarge(b *batch) {
	const step = 500
	f := d.large()
	for from := 0; from < d.elements; from += step {
		var names, pairs, scored []any
		for i := from; i < from+step; i++ {
			name := largeElement(i)
			names, pairs, scored = append(names, name), append(pairs, name, i), append(scored, float64(i)/7, name)
			b.on(0, "XADD", f.key("events"), fmt.Sprint(i+1), "name", name)
		}
		b.on(0, "RPUSH", f.key("queue"), names...)
		b.on(0, "SADD", f.key("tags"), names...)
		b.on(0, "PFADD", f.key("visitors"), names...)
		b.on(0, "HSET", f.key("user"), pairs...)
		b.on(0, "ZADD", f.key("scores"), scored...)
		b.on(0, "APPEND", f.key("log"), fmt.Sprint(names...))
		if d.fieldTTLs {
			b.on(0, "HPEXPIRE", f.key("user"), int64(aDay), "FIELDS", 1, names[0])
		}
	}
	b.on(0, "SETBIT", f.key("bitmap"), 100*d.elements, 1)
	b.on(0, "COPY", f.key("tags"), f.key("lapsing"))
	b.script(0, f.key("events"), "XGROUP CREATE K g 0; XGROUP CREATECONSUMER K g b; XREADGROUP GROUP g a COUNT 2500 STREAMS K >")
}

func largeElement(i int) string {
	return fmt.Sprintf("element %d of a large key, long enough for pages", i)
}

//go:build blackbox

package migrate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/harness"
)

const loaderExpiry = 4_000_000_000_000

// loaderValues returns values of every type with n elements. From 1,000 on they come in several parts.
func loaderValues(n int) map[string]*rdb.Value {
	values := map[string]*rdb.Value{
		"string": {Type: rdb.TypeString}, "list": {Type: rdb.TypeList}, "set": {Type: rdb.TypeSet},
		"zset": {Type: rdb.TypeSortedSet}, "hash": {Type: rdb.TypeHash},
	}
	scores := []float64{math.Inf(1), math.Inf(-1), 0.1, -1e300, 5e-324, 0, 1 << 60}
	for i := range n {
		name := fmt.Appendf(nil, "%0600d", i)
		field := rdb.Element{Name: name, Value: name[600-i%5:]}
		if i%3 != 0 {
			field.ExpireAt = loaderExpiry + int64(i%50)
		}
		for key, e := range map[string]rdb.Element{
			"list": {Value: name[i%2*600:]}, "set": {Name: name}, "zset": {Name: name, Score: scores[i%len(scores)]}, "hash": field,
		} {
			values[key].Elements = append(values[key].Elements, e)
		}
		values["string"].String = append(values["string"].String, bytes.Repeat(name, 8)...)
	}
	// The ids 1 to n-1 are pending, whether their entries exist or not.
	for key, exists := range map[string]func(i int) bool{
		"stream-deleted": func(i int) bool { return i > 2 && i%10 != 5 && i < n-3 },
		"stream-trimmed": func(i int) bool { return i > n/3 },
		"stream-empty":   func(int) bool { return false },
	} {
		values[key] = loaderStream(n, exists)
	}
	values["stream-deleted"].Stream.MaxDeletedID = rdb.ID{Ms: uint64(n), Seq: 1}
	return values
}

func loaderStream(n int, exists func(int) bool) *rdb.Value {
	s := &rdb.Stream{LastID: rdb.ID{Ms: uint64(n) + 5, Seq: math.MaxUint64}, EntriesAdded: uint64(3 * n), Groups: []rdb.Group{
		{Name: []byte("all"), LastID: rdb.ID{Ms: uint64(n)}, EntriesRead: 7, Consumers: []rdb.Consumer{{}, {Name: []byte("b")}, {Name: []byte("idle")}}},
		{Name: []byte("none"), EntriesRead: -1},
		{Name: []byte("some"), LastID: rdb.ID{Ms: 9, Seq: 9}, EntriesRead: -1, Consumers: []rdb.Consumer{{Name: []byte("c")}}},
	}}
	for i := 1; i < n; i++ {
		id := rdb.ID{Ms: uint64(i)}
		if exists(i) {
			s.Entries = append(s.Entries, rdb.Entry{ID: id, Fields: [][]byte{[]byte("f"), fmt.Appendf(nil, "%0300d", i), []byte("f"), nil}})
		}
		s.Groups[0].Pending = append(s.Groups[0].Pending, rdb.Pending{ID: id, Consumer: min(i%7, 1), DeliveredAt: int64(1000 + i/4), Deliveries: uint64(i / 6)})
		for seq := range uint64(2) {
			s.Groups[2].Pending = append(s.Groups[2].Pending, rdb.Pending{ID: rdb.ID{Ms: id.Ms, Seq: seq * uint64(max(0, 2-i))}, DeliveredAt: 5, Deliveries: 1})
		}
	}
	s.Groups[2].Pending = slices.Compact(s.Groups[2].Pending)
	return &rdb.Value{Type: rdb.TypeStream, Stream: s}
}

// checkLoaded compares a key with a value, except for the times of consumers.
func checkLoaded(t *testing.T, c endpoint.Conn, key string, want *rdb.Value, expiresAt int64) {
	t.Helper()
	payload, err := c.Dump(t.Context(), key).Bytes()
	must(t, err)
	got, err := rdb.Decode(payload, math.MaxInt)
	must(t, err)
	if got.Stream != nil {
		for _, g := range got.Stream.Groups {
			for i := range g.Consumers {
				g.Consumers[i].SeenAt = 0
			}
		}
	}
	if a, b := got.AppendPayload(nil), want.AppendPayload(nil); !bytes.Equal(a, b) {
		same := 0
		for same < min(len(a), len(b)) && a[same] == b[same] {
			same++
		}
		t.Errorf("%s differs from byte %d on: %.40q of %d bytes, want %.40q of %d", key, same, a[same:], len(a), b[same:], len(b))
	}
	expiry := redis.NewCmd(t.Context(), "PEXPIRETIME", key)
	must(t, c.Process(t.Context(), expiry))
	if at := expiry.Val(); at != cmp.Or(expiresAt, -1) {
		t.Errorf("%s expires at %v, want %d", key, at, expiresAt)
	}
}

func TestLoader(t *testing.T) {
	node := harness.StartRondo(t, harness.Options{})
	target := newSite(t, node.Forward)
	small, large := loaderValues(12), loaderValues(1100)
	start := func(t *testing.T, url string, o bulkload.Options) *bulkload.Loader {
		must(t, target.client(0, 0).FlushAll(t.Context()).Err())
		l := bulkload.New(t.Context(), open(t, url).Shards()[0], o)
		t.Cleanup(func() { _ = l.Close() }) // the test has seen its error
		return l
	}

	t.Run("keys are equal although connections break", func(t *testing.T) {
		writes := strings.Fields("DEL SET RESTORE SETRANGE SADD ZADD HSET HPEXPIREAT PEXPIREAT XADD XGROUP XCLAIM XTRIM XDEL XSETID")
		proxy := startCommandProxy(t, node.Forward, func(name string, nth int, _ [][]byte) commandFault {
			switch {
			case name == "EXEC" && nth%2 == 0:
				return []commandFault{faultLostReply, faultLateCommand, faultLostCommand}[nth/2%3]
			case slices.Contains(writes, name) && nth < 3:
				return []commandFault{faultLostReply, faultNone, faultLostCommand}[nth]
			}
			return faultNone
		})
		l := start(t, proxy.addr, bulkload.Options{})
		for db, values := range []map[string]*rdb.Value{large, small} {
			for key, v := range values {
				must(t, l.AddPayload(db, []byte(key), small["list"].AppendPayload(nil), loaderExpiry-1)) // to be replaced
				must(t, l.AddPayload(db, []byte(key), v.AppendPayload(nil), int64(len(key)%2)*loaderExpiry))
				must(t, l.Flush()) // the proxy's late command is for the same key
				checkLoaded(t, target.client(0, db), key, v, int64(len(key)%2)*loaderExpiry)
			}
		}
		if got, want := l.Counts(), (bulkload.Counts{Keys: 4 * 8, Notices: 3}); got != want {
			t.Errorf("counts are %+v, want %+v", got, want)
		}
	})

	t.Run("expiry", func(t *testing.T) {
		soon := time.Now().Add(time.Hour).UnixMilli()
		l := start(t, target.url(), bulkload.Options{Expiry: func(ms int64) int64 { return ms + 3 }})
		target.do(0, "", "SET small old; SET large old; SET deleted old")
		must(t, l.AddPayload(0, []byte("small"), small["set"].AppendPayload(nil), 1))
		must(t, l.AddPayload(0, []byte("large"), large["set"].AppendPayload(nil), 1))
		must(t, l.AddPayload(0, []byte("deleted"), nil, 0))
		must(t, l.AddPayload(0, []byte("hash"), large["hash"].AppendPayload(nil), soon))
		must(t, l.Flush())
		later := &rdb.Value{Type: rdb.TypeHash, Elements: slices.Clone(large["hash"].Elements)}
		for i := range later.Elements {
			later.Elements[i].ExpireAt += min(later.Elements[i].ExpireAt, 3)
		}
		checkLoaded(t, target.client(0, 0), "hash", later, soon+3)
		if n, counts := target.client(0, 0).DBSize(t.Context()).Val(), l.Counts(); n != 1 || counts != (bulkload.Counts{Keys: 1, Expired: 2, Deleted: 1}) {
			t.Errorf("%d keys, and the counts %+v", n, counts)
		}
	})

	t.Run("an unfinished key has no expiry and is deleted", func(t *testing.T) {
		l, c := start(t, target.url(), bulkload.Options{}), target.client(0, 0)
		for r, err := range rdb.Parts(large["list"].AppendPayload(nil)) {
			if r.Key, r.ExpiresAt = []byte("k"), loaderExpiry; !r.Last {
				must(t, errors.Join(err, l.Add(r), l.Flush()))
			}
		}
		if ttl := c.Do(t.Context(), "PTTL", "k").Val(); ttl != int64(-1) {
			t.Errorf("PTTL is %v", ttl)
		}
		if must(t, l.Close()); c.Exists(t.Context(), "k").Val() != 0 {
			t.Error("the key is still there")
		}
	})

	t.Run("functions, scripts and notices", func(t *testing.T) {
		var notices []string
		l := start(t, target.url(), bulkload.Options{Notice: func(text string) { notices = append(notices, text) }})
		for _, result := range []string{"1", "2"} {
			must(t, l.Add(rdb.Record{Kind: rdb.KindLibrary, Source: []byte("#!lua name=l\nredis.register_function('f', function() return " + result + " end)")}))
		}
		must(t, l.Add(rdb.Record{Kind: rdb.KindScript, Source: []byte("return 3")}))
		must(t, l.Add(rdb.Record{Kind: rdb.KindNotice, DB: 2, Key: []byte("k"), Notice: "Lost."}))
		c := target.client(0, 0)
		got := fmt.Sprint(c.FCall(t.Context(), "f", nil).Val(), redis.NewScript("return 3").EvalSha(t.Context(), c, nil).Val(), notices)
		if got != `2 3 [key "k" in database 2: Lost.]` {
			t.Error(got)
		}
	})

	t.Run("errors name the key and the next step", func(t *testing.T) {
		refused := func(url string, db int, v *rdb.Value, want ...string) {
			t.Helper()
			l := start(t, url, bulkload.Options{})
			_ = l.AddPayload(db, []byte("k"), v.AppendPayload(nil), 0) // Close returns the error too
			err := l.Close()
			for _, text := range append(want, fmt.Sprintf(`key "k" in database %d`, db)) {
				if err == nil || !strings.Contains(err.Error(), text) {
					t.Errorf("want %q in: %v", text, err)
				}
			}
			if n := target.client(0, 0).DBSize(t.Context()).Val(); n != 0 || l.Counts().Keys != 0 {
				t.Errorf("%d keys are left after: %v", n, err)
			}
		}
		refused(target.url(), 16, small["set"], "databases 0 to 15", "--db")
		refused(target.restrictedURL("restore"), 0, small["set"], "NOPERM", "+@all")
		refused(target.restrictedURL("rpush"), 0, large["list"], "NOPERM", "+@all")
		evicting := startCommandProxy(t, node.Forward, func(name string, nth int, _ [][]byte) commandFault {
			if (name == "SADD" || name == "SETRANGE" || name == "WATCH") && nth == 1 {
				target.client(0, 0).Del(t.Context(), "k")
			}
			return faultNone
		})
		refused(evicting.addr, 0, large["set"], "SCARD returned", "evicted")
		refused(evicting.addr, 0, large["list"], "LLEN returned 0", "evicted")
		refused(evicting.addr, 0, large["string"], "first bytes are lost", "evicted")
		long := rdb.Element{Value: make([]byte, 4<<20+1)}
		target.do(0, "", "CONFIG SET proto-max-bulk-len 4mb")
		for _, v := range []*rdb.Value{
			large["string"], {Type: rdb.TypeList, Elements: []rdb.Element{long}}, {Type: rdb.TypeList, Elements: []rdb.Element{{}, long}},
		} {
			refused(target.url(), 0, v, "CONFIG SET proto-max-bulk-len 512mb")
		}
		target.do(0, "", "CONFIG SET maxmemory-policy noeviction maxmemory 1000")
		refused(target.url(), 0, large["list"], "OOM", "raise maxmemory")
	})
}

func TestLoaderWhileNodesDie(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts a node for each of eight keys")
	}
	ring := harness.StartRing(t, 3, harness.Options{})
	shard := open(t, ring.Nodes[0].Forward).Shards()[0]
	values := loaderValues(5000)
	for i, key := range slices.Sorted(maps.Keys(values)) {
		// The proxy sees when the key is under way. Each node is killed in turn, so some are the primary of their key.
		victim, killed := ring.Nodes[i%3], make(chan struct{})
		var writes int
		proxy := startCommandProxy(t, ring.Nodes[(i+1)%3].Forward, func(name string, _ int, _ [][]byte) commandFault {
			if slices.Contains([]string{"EXEC", "SETRANGE", "SADD", "ZADD", "HSET"}, name) {
				if writes++; writes == 3 {
					go func() {
						defer close(killed)
						victim.Kill()
					}()
				}
			}
			return faultNone
		})
		l := bulkload.New(t.Context(), open(t, proxy.addr).Shards()[0], bulkload.Options{})
		must(t, errors.Join(l.AddPayload(0, []byte(key), values[key].AppendPayload(nil), loaderExpiry), l.Close()))
		<-killed
		victim.Start()
		ring.AwaitWhole(t, victim)
	}
	for key, v := range values {
		must(t, endpoint.Retry(t.Context(), func() error { return shard.Client(0).Dump(t.Context(), key).Err() }))
		checkLoaded(t, shard.Client(0), key, v, loaderExpiry)
	}
}

//go:build blackbox

package backups

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/differential"
	"github.com/rondokv/rondo/test/harness"
)

// moment is what ordinary reads have shown at a time, by database and key.
type moment struct {
	at   time.Time
	keys map[string]string
}

func (s *site) readAll() moment {
	c, keys := harness.Dial(s, s.nodes[0].Forward), map[string]string{}
	for db := range 16 {
		c.Do("SELECT", strconv.Itoa(db))
		for _, key := range leaves(s, c.Do("KEYS", "*")) {
			keys[fmt.Sprint(db, "/", key)] = readKey(s, c, key)
		}
	}
	return moment{instant(), keys}
}

func readKey(t testing.TB, c *harness.Conn, key string) string {
	read := func(command ...string) []string { return leaves(t, c.Do(command...)) }
	sorted := func(command ...string) []string { return slices.Sorted(slices.Values(read(command...))) }
	kind := read("TYPE", key)
	var content []string
	switch kind[0] {
	case "string":
		content = read("GET", key)
	case "list":
		content = append(read("LLEN", key), read("LRANGE", key, "0", "-1")...)
	case "set":
		content = append(read("SCARD", key), sorted("SMEMBERS", key)...)
	case "zset":
		content = append(read("ZCARD", key), read("ZRANGE", key, "0", "-1", "WITHSCORES")...)
	case "hash":
		fields := sorted("HKEYS", key)
		content = slices.Concat(read("HLEN", key), fields, read(append([]string{"HMGET", key}, fields...)...),
			read(append([]string{"HPEXPIRETIME", key, "FIELDS", strconv.Itoa(len(fields))}, fields...)...))
	case "stream":
		content = read("XINFO", "STREAM", key, "FULL", "COUNT", "0")
	case "ReJSON-RL":
		content = read("JSON.GET", key)
	default:
		content = slices.Concat(read("BF.INFO", key), read("BF.MEXISTS", key, "round1", "round2", "round3"), read("DUMP", key))
	}
	return strings.Join(slices.Concat(kind, read("PEXPIRETIME", key), content), " ")
}

// shows checks that the site has exactly the keys of a moment.
func (s *site) shows(m moment) {
	s.Helper()
	restored := s.readAll().keys
	both := maps.Clone(restored)
	maps.Copy(both, m.keys)
	for key := range both {
		if got, want := restored[key], m.keys[key]; got != want {
			same := 0
			for same < min(len(got), len(want)) && got[same] == want[same] {
				same++
			}
			from := max(same-60, 0)
			s.Errorf("at %s, %q has from byte %d:\n got %.200q\nwant %.200q", timeText(m.at), key, from, got[from:], want[from:])
		}
	}
}

func TestArchiveOfAllTypes(t *testing.T) {
	t.Parallel()
	eachSize(t, func(t *testing.T, size int) {
		a := newArchived(t).launch(size, harness.Options{Flags: []string{"--operation-timeout", "30s"}})
		a.do("+OK", "CONFIG", "SET", "backup.continuous", "no") // so only the backup has the first values
		b := &bank{site: a.site}
		b.fillAllTypes(40)
		b.fillModuleTypes()
		a.do(":1", "ACL", "DELUSER", "teller") // with users, the next restore of the target would need a password
		a.changeAllTypes(0)
		a.do("+OK", "CONFIG", "SET", "backup.continuous", "yes")
		from := a.beginRange("base")
		var moments []moment
		for round := 1; round <= 3; round++ {
			a.changeAllTypes(round)
			moments = append(moments, a.readAll())
		}
		a.do("+OK", "FLUSHALL")
		a.do(":1", "INCR", "steady")
		moments = append(moments, a.readAll())
		a.awaitRange(from, instant())
		target := a.cluster(size, harness.Options{Flags: []string{"--operation-timeout", "30s"}})
		if testing.Short() {
			moments = moments[1:2]
		}
		for _, m := range moments {
			a.restoreKeys(target, m.at)
			target.shows(m)
			a.restoreAll(target, m.at)
			target.shows(m)
		}
	})
}

// changeAllTypes changes the keys of fillAllTypes and fillModuleTypes, and adds keys.
func (s *site) changeAllTypes(round int) {
	c := harness.Dial(s, s.nodes[0].Forward)
	var many strings.Builder
	for i := range harness.Number(s.T, "ARCHIVE_ELEMENTS", 10_000, 1000) {
		fmt.Fprintf(&many, " %d r%d-%d", i, round, i)
	}
	words := strings.NewReplacer("#", strconv.Itoa(round), "<many>", many.String(), "<8k>", strings.Repeat(fmt.Sprint("session", round), 1024))
	run := func(lines ...string) {
		for _, command := range strings.Split(strings.Join(lines, ";"), ";") {
			s.mustPipeline(c, words.Replace(command))
		}
	}
	run(
		"INCRBY counter 10#; DEL counter; INCRBY counter #; INCR steady; INCRBYFLOAT float 0.5; INCR reset; SET reset 5; INCR reset",
		"HINCRBY hash n 7; HDEL hash n; HINCRBY hash n #; HINCRBY small n 5; DEL small; HINCRBY small n 1#",
		"ZINCRBY zset 5 again; ZREM zset again; ZINCRBY zset 90# again; ZPOPMIN zset 3; ZREMRANGEBYRANK zset 100 120",
		"HDEL hash 1#; HEXPIRE hash 10000# FIELDS 2 2# 3#; HPERSIST hash FIELDS 1 20; HPEXPIRE hash 1 FIELDS 1 4#",
		"SET session# <8k> EX 5000; EXPIRE session0 600#; GETEX session# EX 700#; PERSIST session1; MULTI; EXPIRE session0 800#; INCR steady; EXEC",
		"SET renewed# <8k> PX 2000; EXPIRE renewed# 9000; HSET saved# a 1; PEXPIRE saved# 2000; PERSIST saved#",
		"SETBIT paged 300000# 1; SETBIT paged 5 0; BITFIELD paged INCRBY u8 900000 3; SETBIT paged# 4000000 1; BITOP XOR mixed paged paged#",
		"APPEND long tail#; SETRANGE long 100# x; PFADD visitors <many>; GEOADD places 1# 52 place#",
		"LPOP list 5; RPUSH list r#; LSET list 7 s#; LINSERT list BEFORE m300 i#; LMOVE list done LEFT RIGHT; LTRIM list 2 -3",
		"XADD stream * round #; XREADGROUP GROUP g c# COUNT 4 STREAMS stream >; XTRIM stream MAXLEN 30",
		"XADD jobs 1#-1 a 1; XADD jobs 1#-2 a 2; XGROUP CREATE jobs g# 0; XREADGROUP GROUP g0 c STREAMS jobs >; XACK jobs g0 1#-1; XDEL jobs 1#-1",
		"XAUTOCLAIM jobs g0 thief 0 0 COUNT 1",
		`JSON.DEL document $.m1#; JSON.NUMINCRBY document $.m7.n 2; JSON.ARRAPPEND document $.z #; JSON.SET document $.m6 {"r#":[1]}; COPY document document#`,
		"BF.ADD filter round#; BF.MADD filter# round# <many>",
		"DEL members; SADD members <many>; SPOP set 5; SUNIONSTORE union members set; SREM union 7; ZUNIONSTORE ranked 2 zset members",
		"HSET fresh <many>; RENAME fresh renamed; HDEL renamed #; RPUSH {l}a <many>; RENAME {l}a {l}b; LPOP {l}b; SET moved# x; MOVE moved# 2",
		"SELECT 1; FLUSHDB; HSET again round# x; SELECT 0",
		"INCRBY lapsed 50; PEXPIRE lapsed 1; SADD lapsedset old#; PEXPIRE lapsedset 1; SET expired x PX 1",
	)
	s.await("the keys expire", func() bool { return c.Do("EXISTS", "expired") == ":0\r\n" })
	run("INCR lapsed; SADD lapsedset new#")
	for _, key := range []string{"ranked", "stream", "hash"} {
		leaves(s, c.Do("RESTORE", "copy-of-"+key, "9000000", leaves(s, c.Do("DUMP", key))[0], "REPLACE"))
	}
	var huge strings.Builder
	for i := range 160 {
		huge.WriteString(bulk(160*round + i))
	}
	leaves(s, c.Do(append([][]string{{"SET", "huge"}, {"HSET", "hash", "huge"}, {"SET", "huge"}, {"RPUSH", "list"}}[round], huge.String())...))
	run("EXPIRE huge 900#")
}

// A standalone node purges tombstones at once, so its later rows know nothing of the rows that a replay merges them with.
func TestArchiveOfRandomCommands(t *testing.T) {
	t.Parallel()
	eachSize(t, func(t *testing.T, size int) {
		a := newArchived(t).launch(size, harness.Options{})
		c, seed := harness.Dial(t, a.nodes[0].Forward), harness.Seed(t)
		category := func(name string) []string { return leaves(t, c.Do("ACL", "CAT", name)) }
		sent := append(category("write"), "multi", "exec", "discard", "eval", "fcall", "function", "select")
		var moments []moment
		var from time.Time
		for round := range harness.Number(t, "ARCHIVE_ROUNDS", 30/size, 4) {
			for i, step := range randomSteps(size, seed, round) {
				if len(step.Args) > 0 && !step.Scan && slices.Contains(sent, strings.ToLower(step.Args[0])) && !strings.EqualFold(step.Args[0], "migrate") {
					c.Do(step.Args...)
				}
				if i%500 == 499 && round > 0 && !testing.Short() {
					moments = append(moments, a.readAll())
				}
			}
			c.Do("RESET")
			if round == 0 {
				from = a.beginRange("base")
			}
			moments = append(moments, a.readAll())
		}
		a.awaitRange(from, instant())
		target := a.cluster(1, harness.Options{})
		for i := 0; i < len(moments) && !t.Failed(); i++ {
			a.restoreAll(target, moments[i].at)
			target.shows(moments[i])
		}
	})
}

func randomSteps(size int, seed uint64, round int) (steps []differential.Step) {
	port := differential.Ring
	if size == 1 {
		port = differential.Forward
		steps = []differential.Step{{Args: [][]string{
			{"SWAPDB", "0", "1"},
			{"EVAL", "redis.call('INCR', 'n') redis.call('SADD', 'before', 1) redis.call('FLUSHDB') redis.call('INCR', 'n')", "0"},
			{"SWAPDB", "1", "0"},
			{"EVAL", "redis.call('HSET', 'm', 'a', 1) redis.call('FLUSHALL') redis.call('HSET', 'm', 'b', 2)", "0"},
			{"PING"}, {"SWAPDB", "0", "1"}, {"PING"},
		}[round%7]}}
	}
	switch round % 5 {
	case 0:
		return append(steps, differential.NewEpoch(port, seed, 3*round).Steps...) // these epochs have one connection
	case 1:
		return append(steps, differential.NewCallsEpoch(port, seed, round, 200).Steps...)
	case 2:
		return append(steps, differential.NewLaterEpoch(differential.Redis8, port, seed, round).Steps...)
	case 3:
		return append(steps, differential.NewStreamEpoch(port, seed, round).Steps...)
	}
	return append(steps, differential.NewLargeRound(port, seed, round)...)
}

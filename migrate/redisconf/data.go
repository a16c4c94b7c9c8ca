package redisconf

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
)

// data translates where and how data and logs are kept.
func (t *translator) data() error {
	if dir := t.last["dir"]; dir != nil {
		t.set(dir, "dir", dataDir(dir.value()))
		dir.remark(Translated, "Rondo needs a directory of its own. Copy the data with rondo import.")
	}
	if e := t.last["databases.count"]; e != nil {
		switch n, err := strconv.Atoi(e.value()); {
		case err == nil && n <= object.DefaultDBs:
			e.note(NotNeeded, "Rondo has at least %d databases.", object.DefaultDBs)
		case err == nil && n <= object.DBCount:
			t.set(e, "databases.count", strconv.Itoa(n))
		default:
			t.set(e, "databases.count", strconv.Itoa(object.DBCount))
			e.remark(Manual, "Rondo has at most the databases 0 to %d. MOVE the keys of higher databases, or give them another cluster.", object.DBCount-1)
		}
	}
	if e := t.last["availability-zone"]; e != nil {
		t.set(e, "rack", e.value())
	}
	t.durability()
	t.eviction()
	t.logs()
	return nil
}

var packagedDir = regexp.MustCompile(`^/var/lib/(redis|valkey)(-server|-stack)?\b`)

// dataDir returns a directory for Rondo, given Redis's. Any but the directory of a package may be a mounted disk, so Rondo stays in it.
func dataDir(redis string) string {
	if redis = filepath.Clean(redis); packagedDir.MatchString(redis) {
		return packagedDir.ReplaceAllString(redis, "/var/lib/rondo")
	}
	return filepath.Join(redis, "rondo-data")
}

func (t *translator) durability() {
	aof, saves := t.last["appendonly"], t.all("save")
	if aof.is("yes") {
		return
	}
	t.last["durability"].note(NotNeeded, "Redis ignores it, because appendonly is not yes. Rondo syncs its log every second; see durability.")
	if len(saves) > 0 && saves[len(saves)-1].is("") {
		saves[len(saves)-1].note(Manual, "Rondo cannot run without a disk: it stores every write, and has its keys again after a restart. "+
			"If your application expects an empty server, send FLUSHALL. For the fewest syncs, set durability: no.")
	}
}

// eviction translates maxmemory, which limits Rondo's data and not its memory.
func (t *translator) eviction() {
	limit, policy := t.last["maxmemory"], t.last["maxmemory-policy"]
	if kind, ok := strings.CutSuffix(strings.ToLower(policy.value()), "-lrm"); ok {
		t.set(policy, "maxmemory-policy", kind+"-lru")
		policy.remark(Manual, "Rondo has no LRM policy, so reads also keep a key from eviction. Check that this suits you.")
	} else if policy != nil {
		t.set(policy, "maxmemory-policy", policy.value())
	}
	if size, err := conf.ParseSize(limit.value()); err != nil || size == 0 {
		return
	}
	if t.config.MaxMemoryPolicy == "noeviction" {
		limit.note(Manual, "It is left out. Rondo's maxmemory limits the data on disk too, so with noeviction it would refuse writes "+
			"while the disk has space. To limit the memory of the process, set memory.limit.")
		return
	}
	t.set(limit, "maxmemory", limit.value())
	limit.remark(Translated, "It limits each node's data on disk, so it may be larger than memory. See docs/cache.md.")
}

// The suggestion for a cache. Rondo gains over Redis only if its data is several times its memory.
const (
	leastCacheMemory = 128 << 20 // what a node under load needs
	cacheToMemory    = 4
	largestCache     = 64 << 40 // the highest value of as-cache
)

// cacheSuggestion returns settings that serve a larger cache with Redis's memory. They are only suggested, because the size of the disk
// is unknown.
func (t *translator) cacheSuggestion() []Value {
	if t.config.MaxMemory == 0 { // it is left out with noeviction
		return nil
	}
	memory := t.config.MaxMemory >> 20 << 20 // whole megabytes are easier to read
	values := []Value{
		{Name: "as-cache", Text: conf.FormatSize(min(max(cacheToMemory*memory, leastCacheMemory), largestCache))},
		{Name: "memory.limit", Text: conf.FormatSize(max(memory, leastCacheMemory))},
	}
	if t.last["appendonly"].is("yes") && t.config.Durability == conf.DurabilityEverySec { // as-cache would change this default
		values = append(values, Value{Name: "durability", Text: string(t.config.Durability)})
	}
	return values
}

func (t *translator) logs() {
	if e := t.last["log.file"]; !e.is("", "stdout", "/dev/stdout", "/dev/stderr") {
		e.note(Manual, "Rondo logs to standard error, so that it does not write to Redis's log. For a file of its own, set log.file.")
	} else {
		e.note(Translated, "Rondo logs to standard error by default.")
	}
	if e := t.last["log.level"]; e.is("nothing") {
		t.set(e, "log.level", "error")
	}
	if e := t.last["log-format"]; e.is("json") {
		t.set(e, "log.format", "json")
	} else if e != nil {
		t.set(e, "log.format", "text")
	}
}

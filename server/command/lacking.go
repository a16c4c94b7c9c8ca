package command

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// ExplainUnknown adds an alternative to the error for an unknown command, if Redis or Valkey has that command. words are the name of the
// command, and of its subcommand if only that is unknown. The error still begins with Redis's whole text, by which libraries detect a
// missing module or an older server.
func ExplainUnknown(unknown resp.Error, words ...[]byte) resp.Error {
	const longestWord = 24
	parts := make([]string, len(words))
	for i, word := range words {
		parts[i] = strings.ToLower(string(word[:min(len(word), longestWord)]))
	}
	name := strings.Join(parts, "|")
	if dot := strings.IndexByte(name, '.'); dot >= 0 {
		name = name[:dot+1]
	}
	for _, f := range lackingFeatures() {
		if slices.Contains(strings.Fields(f.names), name) {
			return resp.Error(strings.TrimSuffix(string(unknown), " ") + " (Rondo does not support " + f.feature + "; " + f.instead + ")")
		}
	}
	return unknown
}

// lackingFeature is a part of Redis or Valkey that Rondo lacks.
type lackingFeature struct {
	feature string
	instead string
	names   string // of its commands; a name that ends with a dot is the prefix of a module
}

func lackingFeatures() []lackingFeature {
	const keepRedis = "keep these keys on a Redis server"
	return []lackingFeature{
		{"search or indexes", "index keys in sets or sorted sets, or " + keepRedis, "ft. _ft. search."},
		{"time series", "use a stream or a sorted set", "ts. timeseries."},
		{"cuckoo filters", "use BF.ADD, or a set if you delete items", "cf."},
		{"count-min sketches", "count with HINCRBY", "cms."},
		{"top-k sketches", "use ZINCRBY and ZRANGE", "topk."},
		{"t-digests", "use a sorted set and ZRANK", "tdigest."},
		{"graphs", keepRedis, "graph."},
		{"RedisAI", keepRedis, "ai."},
		{"RedisGears", "use FUNCTION LOAD and FCALL", "rg. tfunction tfcall tfcallasync"},
		{"vector sets", keepRedis, "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"},
		{"arrays", "use a list, or a hash with indexes as fields",
			"arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset"},
		{"this report", "run 'rondo admin top'", "hotkeys"},
		{"this report", "run 'rondo admin top' or 'rondo admin usage'", "cluster|slot-stats"},
		{"SENTINEL on this port", "turn on the 'sentinel' setting, and connect to that port", "sentinel"},
		{"this log", "use SLOWLOG", "commandlog"},
		{"this scan", "use SCAN on the forwarding port", "clusterscan"},
		{"producer ids", "give XADD an explicit id, so that a repeated XADD fails", "xcfgset xidmprecord"},
		{"this picture", "INFO server shows the version", "lolwut"},
		{"moving several elements", "use LMOVE in MULTI, or BLMOVE", "lmovem blmovem"},
		{"this count", "use SUNIONSTORE, which returns the size", "sunioncard"},
		{"this count", "use SDIFFSTORE, which returns the size", "sdiffcard"},
		{"field sets", "use HSET in a pipeline", "himport"},
		{"backups by a command", "run 'rondo admin backup'", "backup"},
		{"expiring members of sets", "use a hash with HSETEX and HEXPIRE",
			"saddex sexpire sexpireat sexpiretime spersist spexpire spexpireat spexpiretime spttl sttl"},
		{"moving members of sorted sets", "use ZREM and ZADD in a script", "zmove bzmove zmovemember"},
		{"protecting a key from eviction", "use a volatile maxmemory-policy, and give the key no TTL", "bless"},
		{"listing the offsets of bits", "use BITPOS", "bitrangeintarray"},
		{"native bitmaps", "use SETBIT and BITOP on strings", "bitconvert bitroarop"},
		{"flushing slots", "use CLUSTER GETKEYSINSLOT and UNLINK", "sflush trimslots cluster|flushslot"},
		{"moving slots by a command", "run 'rondo admin ring plan'",
			"cluster|migration cluster|syncslots cluster|migrateslots cluster|getslotmigrations cluster|cancelslotmigrations"},
		{"path hashes", "use a hash or a JSON document",
			"phdel phget phgetall phmget phmset phpathcount phpathdel phpathexists phpathscan phprefixes phscan phset"},
		{"roles", "give each user its rules with ACL SETUSER", "acl|delrole acl|getrole acl|roles acl|setrole"},
		{"a digest of the users", "compare the replies of ACL LIST", "acl|digest"},
		{"an import mode", "run 'rondo import'", "client|import-source"},
		{"this report", "use CONFIG GET, or run 'rondo config docs'", "config|info"},
	}
}

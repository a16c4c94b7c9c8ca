package command

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// Module is a module of Redis whose data type is built in. Libraries look for its name before they use the type.
type Module struct {
	Name     string
	Version  int64
	Category resp.Categories // of its commands
}

// Modules returns the modules under their names and versions in Redis 8.0.
func Modules() []Module {
	return []Module{{"ReJSON", 80000, resp.CatJSON}, {"bf", 80000, resp.CatBloom}}
}

// ExplainUnknown adds the reason to the error for an unknown command, if the command belongs to a part of Redis that Rondo lacks.
// The error still begins with Redis's whole text, by which libraries detect a missing module.
func ExplainUnknown(unknown resp.Error, name []byte) resp.Error {
	feature := lackingFeature(name)
	if feature == "" {
		return unknown
	}
	return resp.Error(strings.TrimSuffix(string(unknown), " ") + " (Rondo does not support " + feature + ")")
}

// lackingFeature returns the module or data type of a command that Rondo lacks; empty for any other name.
func lackingFeature(name []byte) string {
	const longestPrefix = 16
	prefix, _, dotted := strings.Cut(strings.ToLower(string(name[:min(len(name), longestPrefix)])), ".")
	if dotted {
		prefix += "."
	}
	for _, f := range []struct{ feature, names string }{
		{"search or indexes", "ft. _ft. search."},
		{"time series", "ts. timeseries."},
		{"cuckoo filters", "cf."},
		{"count-min sketches", "cms."},
		{"top-k sketches", "topk."},
		{"t-digests", "tdigest."},
		{"graphs", "graph."},
		{"RedisAI", "ai."},
		{"RedisGears", "rg. tfunction tfcall tfcallasync"},
		{"vector sets", "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim"},
		{"arrays", "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset"},
	} {
		if slices.Contains(strings.Fields(f.names), prefix) {
			return f.feature
		}
	}
	return ""
}

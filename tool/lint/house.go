package lint

// Rondo returns the rules of this repository.
func Rondo() Rules {
	return Rules{
		Module: "github.com/rondokv/rondo",
		Top: []string{
			"server", "resp", "cluster", "engine", "bench", "conf", "cmd", "embedded", "node", "admin", "migrate", "backup", "objectstore",
			"datatype", "internal", "test", "tool", "deploy", "docs", "go.mod", "go.sum",
			"Makefile", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE",
		},
		Pure: []string{
			"bench/ycsb", "bench/zipf",
			"internal/codec", "cluster/dynamo/...", "cluster/ring/epoch", "cluster/ring/founding", "cluster/rows/merkle", "cluster/ring/paxos", "datatype/prefix",
			"cluster/quorum", "cluster/dynamo/register", "cluster/ring/...", "cluster/ring/rollback", "cluster/rows/...", "cluster/operation/span", "cluster/operation/turn", "cluster/wire",
			"cluster/wire/audit", "cluster/dynamo/batch", "cluster/maintain/bulkload", "cluster/rows/inventory", "cluster/rows/journal",
			"cluster/operation/multislot/home", "cluster/operation/multislot/multiread", "cluster/operation",
			"cluster/operation/recovery",
			"deploy/controller/decide",
			"datatype/geo", "datatype/hll", "datatype/object", "internal/prefetch", "datatype/stream",
			"internal/backoff", "internal/invariants",
			"datatype/bloom", "datatype/jsonpath", "datatype/jsonrows", "datatype/jsonvalue", "migrate/selection",
			"migrate/translate", "cluster/route/order", "datatype/progress", "node/reach", "cluster/route", "node/sentinel/choice", "cluster/sickness",
			"internal/machine/sizing", "server/feed", "backup/archive", "backup/schedule",
			"resp", "resp/aof", "resp/rdb",
			"server/causal", "server/command", "server/rights",
		},
		Locking: []string{"cluster/rows/elementcache", "cluster/dynamo/trail", "cluster/dynamo/receipt", "cluster/outbox"},
		Owned:   requestFields(),
		// The texts are written in pieces, so that this file does not contain them.
		Words: []Word{
			{Text: "../" + "shared", Why: "names a place outside the repository"},
			{Text: "/" + "work/", Pattern: `(^|[^A-Za-z0-9.])/` + `work/`, Why: "names a directory of one machine"},
			{Text: "/root" + "/", Why: "names a directory of one machine"},
			{Text: "/tmp/" + "bash_jobs", Why: "names a directory of one machine"},
			{Text: "issue ", Pattern: `(?i)\bissue ` + `#?[0-9]`, Why: "says nothing to a reader without the tracker: tell the fact"},
			{Text: "design", Pattern: `\bDESIGN` + `(\.md| [0-9]| section)`, Why: "is not in the repository: tell the fact"},
			{Text: "style" + ".md", Why: "is not in the repository: tell the fact"},
			{Text: "proxy." + "golang.org", Why: "names a registry"},
			{Text: "registry." + "npmjs", Why: "names a registry"},
			{Text: "deb." + "debian.org", Why: "names a registry"},
		},
	}
}

// requestFields keeps the promises of docs/design/operation.md: one function moves a deadline, and one restarts an operation.
func requestFields() []OwnedField {
	const dir, restarts = "cluster/dynamo/request", "only operation.Machine.restart gives an operation another try"
	clearers := func(more string) []string {
		return []string{
			"operation.Machine.restart",
			"request.Request.Reset", "operation.Machine.Init", // for a new operation
			"dynamo.Partition.beginTry", more, // in the core's copy
		}
	}
	return []OwnedField{
		{Dir: dir, Type: "Request", Name: "Deadline", Why: "only Request.Postpone moves a deadline", Owners: []string{
			"request.Request.Postpone",
			"operation.Machine.setDeadline", "request.Request.Reset", // for a new try
			"operation.Lend", "dynamo.forwarder.accept", // in the copies of the core and of a peer
			"cluster.Node.runBarriers", "executor.Executor.confirm", // the caller's own deadline, before Start
		}},
		{Dir: dir, Type: "Request", Name: "Err", Value: "nil", Why: restarts, Owners: clearers("dynamo.Joint.Begin")},
		{Dir: dir, Type: "Request", Name: "Finished", Value: "false", Why: restarts, Owners: clearers("dynamo.Partition.Resume")},
	}
}

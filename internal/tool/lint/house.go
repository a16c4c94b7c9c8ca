package lint

// Rondo returns the rules of this repository.
func Rondo() Rules {
	return Rules{
		Module: "github.com/rondokv/rondo",
		Top: []string{
			"server", "resp", "cluster", "engine", "bench", "conf", "cmd", "embedded", "internal", "deploy", "docs", "go.mod", "go.sum",
			"Makefile", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE",
		},
		Pure: []string{
			"bench/ycsb", "bench/zipf",
			"cluster/codec", "cluster/dynamo/...", "cluster/epoch", "cluster/founding", "cluster/merkle", "cluster/paxos", "cluster/prefix",
			"cluster/quorum", "cluster/register", "cluster/ring/...", "cluster/rollback", "cluster/rows/...", "cluster/span", "cluster/turn", "cluster/wire",
			"cluster/internal/audit", "cluster/internal/batch", "cluster/internal/bulkload", "cluster/internal/inventory", "cluster/internal/journal",
			"cluster/internal/multislot/home", "cluster/internal/multislot/multiread", "cluster/internal/operation",
			"cluster/internal/recovery",
			"deploy/controller/internal/decide",
			"engine/geo", "engine/hll", "engine/object", "engine/prefetch", "engine/stream",
			"internal/stdx/backoff", "internal/stdx/invariants",
			"internal/datatype/bloom", "internal/datatype/jsonpath", "internal/datatype/jsonrows", "internal/datatype/jsonvalue", "internal/migrate/selection",
			"internal/migrate/translate", "internal/route/order", "internal/route/progress", "internal/node/reach", "internal/route", "internal/node/sentinel/choice", "internal/sickness",
			"internal/machine/sizing", "internal/outbox/feed", "internal/backup/archive", "internal/backup/schedule",
			"resp", "resp/aof", "resp/rdb",
			"server/causal", "server/command", "server/rights",
		},
		Locking: []string{"cluster/elementcache", "cluster/internal/trail", "cluster/receipt", "internal/outbox"},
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
	const dir, restarts = "cluster/dynamo/internal/request", "only operation.Machine.restart gives an operation another try"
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

package lint

// statementsSince is the commit whose lines are excused from the rules on dense statements.
const statementsSince = "67accb8a"

// Rondo returns the rules of this repository.
func Rondo() Rules {
	return Rules{
		Module: "github.com/rondokv/rondo",
		Layers: []string{
			"tool", "test", "deploy", "cmd/rondo-bench", "bench", // above cmd, so that rondo links no benchmark
			"cmd", "embedded", "node", "admin", "migrate", "backup", "objectstore", "conf", "server", "resp",
			"cluster/member", "cluster", "cluster/operation", "cluster/maintain", "cluster/keyspace", "cluster/snapshot", "cluster/readahead", "cluster/pubsub",
			"cluster/catalog", "cluster/view", "cluster/dynamo", "cluster/rows", "cluster/outbox", "cluster/route", "cluster/quorum",
			"cluster/ring", "cluster/clock", "cluster/wire", "cluster/sickness",
			"engine", "datatype", "internal",
		},
		Top: []string{"docs", "go.mod", "go.sum", "Makefile", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE"},
		Pure: []string{
			"deploy/controller/decide", "bench/zipf", "node/reach", "node/sentinel/choice",
			"migrate/selection", "migrate/translate", "backup/archive", "backup/schedule",
			"server/causal", "server/command/...", "server/feed", "server/rights", "resp/...",
			"cluster/operation", "cluster/operation/home", "cluster/operation/multiread", "cluster/operation/recovery",
			"cluster/operation/span", "cluster/operation/turn", "cluster/maintain/bulkload",
			"cluster/dynamo/...", "cluster/rows/...", "cluster/route/...", "cluster/quorum", "cluster/ring/...", "cluster/clock/timing",
			"cluster/wire/...", "cluster/sickness", "datatype/...",
			"internal/backoff", "internal/codec", "internal/invariants", "internal/machine/sizing", "internal/prefetch",
		},
		Locking: []string{"cluster/dynamo/receipt", "cluster/rows/elementcache", "cluster/outbox"},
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

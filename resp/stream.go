package resp

import "strings"

// withTrimPolicy returns XADD with the options of Redis 8.2, which come before the trim.
func withTrimPolicy(xadd *Command) *Command {
	later, docs := *xadd, *xadd.Docs
	docs.Args = Args(strings.Replace(string(docs.Args), "[trim(", "["+trimPolicy+"] [trim(", 1))
	later.Docs = &docs
	return &later
}

// withClaim returns XREADGROUP with the option of Redis 8.4.
func withClaim(xreadgroup *Command) *Command {
	later, docs := *xreadgroup, *xreadgroup.Docs
	docs.Args = Args(strings.Replace(string(docs.Args), "[NOACK]", "[CLAIM=min-idle-time:integer@8.4.0] [NOACK]", 1))
	later.Docs = &docs
	return &later
}

const (
	refPolicies = "(KEEPREF|DELREF|ACKED)"
	trimPolicy  = "condition@8.2.0" + refPolicies
)

// deletesEntries is XDELEX or XACKDEL. args come before the options.
func deletesEntries(name string, arity int, args Args) Command {
	return Command{
		Name: name, Arity: arity,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatStream | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyUpdate | KeyDelete),
		Docs:       &Doc{Since: "8.2.0", Group: "stream", Args: args + " [condition" + refPolicies + "] IDS=ids(numids:integer id+)"},
	}
}

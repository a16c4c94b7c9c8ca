package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// load asks for the rows and docs of all commands. Where key specs do not suffice, the rule is in keyspec.go.
func load(c *client) ([]*resp.Command, error) {
	rows, err := c.do("COMMAND")
	if err != nil {
		return nil, err
	}
	docs, err := c.do("COMMAND", "DOCS")
	if err != nil {
		return nil, err
	}
	byName := object(docs)
	var cmds []*resp.Command
	for _, row := range rows.Elems {
		name := row.Elems[0].Str
		cmd, err := command(row, byName[name])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		cmds = append(cmds, cmd)
	}
	slices.SortFunc(cmds, byNameOrder)
	return cmds, nil
}

func byNameOrder(a, b *resp.Command) int { return strings.Compare(a.Name, b.Name) }

// object is a map reply as a Go map; order is kept by nobody who uses it.
func object(v resp.Value) map[string]resp.Value {
	m := make(map[string]resp.Value, len(v.Elems)/2)
	for i := 0; i+1 < len(v.Elems); i += 2 {
		m[v.Elems[i].Str] = v.Elems[i+1]
	}
	return m
}

func texts(v resp.Value) []string {
	var out []string
	for _, e := range v.Elems {
		out = append(out, e.Str)
	}
	return out
}

// tips returns the tips that a command has in Redis 7.4, the version that Rondo reports. Cluster clients route by them, and a wrong tip
// of Redis 7.0 lets them split MSETNX.
func tips(name string, ofRedis70 []string) []string {
	switch name {
	case "acl|deluser", "acl|save", "acl|setuser", "client|setname", "config|resetstat", "config|rewrite":
		return []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	case "latency|reset":
		return []string{"request_policy:all_nodes", "response_policy:agg_sum"}
	case "msetnx":
		return nil
	case "randomkey":
		return []string{"request_policy:all_shards", "response_policy:special", "nondeterministic_output"}
	case "scan":
		return []string{"nondeterministic_output", "request_policy:special", "response_policy:special"}
	}
	return ofRedis70
}

func command(row, doc resp.Value) (*resp.Command, error) {
	e := row.Elems
	if len(e) != 10 {
		return nil, fmt.Errorf("a row of %d elements", len(e))
	}
	c := &resp.Command{
		Name:     e[0].Str,
		Arity:    int(e[1].Int),
		FirstKey: int(e[3].Int),
		LastKey:  int(e[4].Int),
		Step:     int(e[5].Int),
		Tips:     tips(e[0].Str, texts(e[7])),
		Docs:     documentation(doc),
	}
	var err error
	if c.Flags, err = bits[resp.Flags](texts(e[2])); err != nil {
		return nil, err
	}
	if c.Categories, err = bits[resp.Categories](texts(e[6])); err != nil {
		return nil, err
	}
	for _, s := range e[8].Elems {
		spec, err := keySpec(object(s))
		if err != nil {
			return nil, err
		}
		c.KeySpecs = append(c.KeySpecs, spec)
	}
	docs := object(object(doc)["subcommands"])
	for _, s := range e[9].Elems {
		name := s.Elems[0].Str
		sub, err := command(s, docs[name])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		c.Subcommands = append(c.Subcommands, sub)
	}
	slices.SortFunc(c.Subcommands, byNameOrder)
	return c, nil
}

// bits finds the set of flags that prints as names.
func bits[T interface {
	~uint32
	Names() []string
}](names []string) (T, error) {
	var all T
	for i := range 32 {
		bit := T(1) << i
		if n := bit.Names(); len(n) == 1 && slices.Contains(names, n[0]) {
			all |= bit
		}
	}
	if !slices.Equal(all.Names(), names) {
		return 0, fmt.Errorf("flags %v are printed as %v", names, all.Names())
	}
	return all, nil
}

func keySpec(m map[string]resp.Value) (resp.KeySpec, error) {
	flags, err := bits[resp.KeyFlags](texts(m["flags"]))
	if err != nil {
		return resp.KeySpec{}, err
	}
	s := resp.KeySpec{Flags: flags}
	begin, find := object(m["begin_search"]), object(m["find_keys"])
	b, f := object(begin["spec"]), object(find["spec"])
	num := func(v resp.Value) int { return int(v.Int) }
	if s.Unknown = begin["type"].Str == "unknown" && find["type"].Str == "unknown"; s.Unknown {
		return s, nil
	}
	switch begin["type"].Str {
	case "index":
		s.Begin.Index = num(b["index"])
	case "keyword":
		s.Begin.Keyword, s.Begin.Index = b["keyword"].Str, num(b["startfrom"])
	default:
		return s, fmt.Errorf("key spec begins by %q", begin["type"].Str)
	}
	s.Find.Step = num(f["keystep"])
	switch find["type"].Str {
	case "range":
		s.Find.LastKey, s.Find.Limit = num(f["lastkey"]), num(f["limit"])
	case "keynum":
		s.Find.NumKeys = true
		s.Find.NumKeysAt, s.Find.FirstKey = num(f["keynumidx"]), num(f["firstkey"])
	default:
		return s, fmt.Errorf("key spec finds by %q", find["type"].Str)
	}
	return s, nil
}

// documentation takes the facts from a command's entry in COMMAND DOCS, and none
// of its sentences.
func documentation(v resp.Value) *resp.Doc {
	m := object(v)
	return &resp.Doc{
		Since:           m["since"].Str,
		Group:           m["group"].Str,
		Flags:           texts(m["doc_flags"]),
		DeprecatedSince: m["deprecated_since"].Str,
		Args:            resp.Args(arguments(m["arguments"], " ")),
	}
}

// arguments writes a list of arguments in the notation of resp.Args.
func arguments(list resp.Value, separator string) string {
	var out []string
	for _, e := range list.Elems {
		out = append(out, argument(object(e)))
	}
	return strings.Join(out, separator)
}

func argument(m map[string]resp.Value) string {
	s := argumentWord(m)
	switch m["type"].Str {
	case "oneof":
		s += "(" + arguments(m["arguments"], "|") + ")"
	case "block":
		s += "(" + arguments(m["arguments"], " ") + ")"
	}
	flags := texts(m["flags"])
	if slices.Contains(flags, "multiple_token") {
		s += "++"
	} else if slices.Contains(flags, "multiple") {
		s += "+"
	}
	if slices.Contains(flags, "optional") {
		s = "[" + s + "]"
	}
	return s
}

// argumentWord writes TOKEN=name:type#spec@since!deprecated, without the parts
// that the notation implies.
func argumentWord(m map[string]resp.Value) string {
	name, kind, token := m["name"].Str, m["type"].Str, m["token"].Str
	spec, hasSpec := m["key_spec_index"]
	s, implied := name, "string"
	if hasSpec {
		implied = "key"
	}
	if kind != implied && kind != "oneof" && kind != "block" || strings.Contains(name, ":") {
		s += ":" + kind
	}
	if kind == "pure-token" && name == strings.ToLower(token) {
		s = token
	} else if token != "" {
		s = token + "=" + s
	}
	if hasSpec {
		s += fmt.Sprint("#", spec.Int)
	}
	if v, ok := m["since"]; ok {
		s += "@" + v.Str
	}
	if v, ok := m["deprecated_since"]; ok {
		s += "!" + v.Str
	}
	return s
}

package resp

import "strconv"

// Row is the command's row of COMMAND, ten elements as Redis 7.0 has them:
// name, arity, flags, first key, last key, step, categories, tips, key specs,
// subcommands.
func (c *Command) Row() Value {
	t := c.text()
	specs := make([]Value, len(c.KeySpecs))
	for i := range c.KeySpecs {
		specs[i] = c.KeySpecs[i].row(t.labelled("key spec " + strconv.Itoa(i)))
	}
	var subs []Value
	for _, s := range c.Subcommands {
		subs = append(subs, s.Row())
	}
	return Array(
		BulkString(c.Name),
		Int(int64(c.Arity)),
		words(c.Flags.Names()),
		Int(int64(c.FirstKey)),
		Int(int64(c.LastKey)),
		Int(int64(c.Step)),
		words(c.Categories.Names()),
		Set(bulks(c.Tips)...),
		Set(specs...),
		subcommandRows(subs),
	)
}

// subcommandRows is an array, but where there are none an empty set: so Redis.
func subcommandRows(subs []Value) Value {
	if len(subs) == 0 {
		return Set()
	}
	return Array(subs...)
}

// words is a set of status replies, as Redis sends flags.
func words(names []string) Value {
	elems := make([]Value, len(names))
	for i, n := range names {
		elems[i] = Simple(n)
	}
	return Set(elems...)
}

func bulks(texts []string) []Value {
	elems := make([]Value, len(texts))
	for i, t := range texts {
		elems[i] = BulkString(t)
	}
	return elems
}

func (s *KeySpec) row(notes string) Value {
	var m fields
	m.text("notes", notes)
	m.add("flags", words(s.Flags.Names()))
	if s.Unknown {
		m.add("begin_search", typedSpec("unknown", nil))
		m.add("find_keys", typedSpec("unknown", nil))
		return Map(m...)
	}
	m.add("begin_search", s.Begin.row())
	m.add("find_keys", s.Find.row())
	return Map(m...)
}

func (b *KeyBegin) row() Value {
	kind := "index"
	var spec fields
	if b.Keyword != "" {
		kind = "keyword"
		spec.add("keyword", BulkString(b.Keyword))
		spec.num("startfrom", b.Index)
	} else {
		spec.num("index", b.Index)
	}
	return typedSpec(kind, spec)
}

func (f *KeyFind) row() Value {
	kind := "range"
	var spec fields
	if f.NumKeys {
		kind = "keynum"
		spec.num("keynumidx", f.NumKeysAt)
		spec.num("firstkey", f.FirstKey)
		spec.num("keystep", f.Step)
	} else {
		spec.num("lastkey", f.LastKey)
		spec.num("keystep", f.Step)
		spec.num("limit", f.Limit)
	}
	return typedSpec(kind, spec)
}

func typedSpec(kind string, spec fields) Value {
	return Map(BulkString("type"), BulkString(kind), BulkString("spec"), Map(spec...))
}

// Doc is the command's value in the map of COMMAND DOCS, whose key is Name.
func (c *Command) Doc() Value {
	d, t := c.Docs, c.text()
	var m fields
	m.text("summary", t.summary)
	m.text("since", d.Since)
	m.text("group", d.Group)
	m.text("complexity", t.complexity)
	m.set("doc_flags", d.Flags)
	m.text("deprecated_since", d.DeprecatedSince)
	m.text("replaced_by", t.labelled("replaced by"))
	if history := t.history(); len(history) > 0 {
		lines := make([]Value, len(history))
		for i, h := range history {
			lines[i] = Array(BulkString(h.version), BulkString(h.what))
		}
		m.add("history", Set(lines...))
	}
	if d.Args != "" {
		m.add("arguments", argRows(d.Args.parse()))
	}
	var subs fields
	for _, s := range c.Subcommands {
		subs.add(s.Name, s.Doc())
	}
	if len(subs) > 0 {
		m.add("subcommands", Map(subs...))
	}
	return Map(m...)
}

func argRows(args []arg) Value {
	rows := make([]Value, len(args))
	for i := range args {
		a := &args[i]
		var m fields
		m.text("name", a.name)
		m.text("type", a.kind)
		if a.keySpec >= 0 {
			m.num("key_spec_index", a.keySpec)
		}
		m.text("token", a.token)
		m.text("since", a.since)
		m.text("deprecated_since", a.deprecatedSince)
		m.set("flags", a.flags())
		if len(a.args) > 0 {
			m.add("arguments", argRows(a.args))
		}
		rows[i] = Map(m...)
	}
	return Array(rows...)
}

// fields collects a map's keys and values.
type fields []Value

func (m *fields) add(key string, v Value) { *m = append(*m, BulkString(key), v) }

func (m *fields) num(key string, n int) { m.add(key, Int(int64(n))) }

// text adds a string that has something in it.
func (m *fields) text(key, s string) {
	if s != "" {
		m.add(key, BulkString(s))
	}
}

func (m *fields) set(key string, names []string) {
	if len(names) > 0 {
		m.add(key, words(names))
	}
}

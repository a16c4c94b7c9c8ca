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
		SimpleSet(c.Flags.Names()),
		Int(int64(c.FirstKey)),
		Int(int64(c.LastKey)),
		Int(int64(c.Step)),
		SimpleSet(c.Categories.Names()),
		Set(BulkStrings(c.Tips)...),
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

func (s *KeySpec) row(notes string) Value {
	var m Fields
	m.optionalText("notes", notes)
	m.Add("flags", SimpleSet(s.Flags.Names()))
	if s.Unknown {
		m.Add("begin_search", typedSpec("unknown", nil))
		m.Add("find_keys", typedSpec("unknown", nil))
		return Map(m...)
	}
	m.Add("begin_search", s.Begin.row())
	m.Add("find_keys", s.Find.row())
	return Map(m...)
}

func (b *KeyBegin) row() Value {
	kind := "index"
	var spec Fields
	if b.Keyword != "" {
		kind = "keyword"
		spec.Add("keyword", BulkString(b.Keyword))
		spec.Int("startfrom", int64(b.Index))
	} else {
		spec.Int("index", int64(b.Index))
	}
	return typedSpec(kind, spec)
}

func (f *KeyFind) row() Value {
	kind := "range"
	var spec Fields
	if f.NumKeys {
		kind = "keynum"
		spec.Int("keynumidx", int64(f.NumKeysAt))
		spec.Int("firstkey", int64(f.FirstKey))
		spec.Int("keystep", int64(f.Step))
	} else {
		spec.Int("lastkey", int64(f.LastKey))
		spec.Int("keystep", int64(f.Step))
		spec.Int("limit", int64(f.Limit))
	}
	return typedSpec(kind, spec)
}

func typedSpec(kind string, spec Fields) Value {
	return Map(BulkString("type"), BulkString(kind), BulkString("spec"), Map(spec...))
}

// Doc is the command's value in the map of COMMAND DOCS, whose key is Name.
func (c *Command) Doc() Value {
	d, t := c.Docs, c.text()
	var m Fields
	m.optionalText("summary", t.summary)
	m.optionalText("since", d.Since)
	m.optionalText("group", d.Group)
	m.optionalText("complexity", t.complexity)
	m.optionalSet("doc_flags", d.Flags)
	m.optionalText("deprecated_since", d.DeprecatedSince)
	m.optionalText("replaced_by", t.labelled("replaced by"))
	if history := t.history(); len(history) > 0 {
		lines := make([]Value, len(history))
		for i, h := range history {
			lines[i] = Array(BulkString(h.version), BulkString(h.what))
		}
		m.Add("history", Set(lines...))
	}
	if d.Args != "" {
		m.Add("arguments", argRows(d.Args.parse()))
	}
	var subs Fields
	for _, s := range c.Subcommands {
		subs.Add(s.Name, s.Doc())
	}
	if len(subs) > 0 {
		m.Add("subcommands", Map(subs...))
	}
	return Map(m...)
}

func argRows(args []arg) Value {
	rows := make([]Value, len(args))
	for i := range args {
		a := &args[i]
		var m Fields
		m.optionalText("name", a.name)
		m.optionalText("type", a.kind)
		if a.keySpec >= 0 {
			m.Int("key_spec_index", int64(a.keySpec))
		}
		if a.token != "" || a.kind == "pure-token" { // MIGRATE has an empty token
			m.Add("token", BulkString(a.token))
		}
		m.optionalText("since", a.since)
		m.optionalText("deprecated_since", a.deprecatedSince)
		m.optionalSet("flags", a.flags())
		if len(a.args) > 0 {
			m.Add("arguments", argRows(a.args))
		}
		rows[i] = Map(m...)
	}
	return Array(rows...)
}

// optionalText adds a string unless it is empty.
func (f *Fields) optionalText(key, s string) {
	if s != "" {
		f.Add(key, BulkString(s))
	}
}

func (f *Fields) optionalSet(key string, names []string) {
	if len(names) > 0 {
		f.Add(key, SimpleSet(names))
	}
}

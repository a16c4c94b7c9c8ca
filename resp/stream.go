package resp

// deletesEntries is XDELEX or XACKDEL. args come before the options.
func deletesEntries(name string, arity int, args Args) Command {
	return Command{
		Name: name, Arity: arity,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatStream | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyUpdate | KeyDelete),
		Docs:       &Doc{Since: "8.2.0", Group: "stream", Args: args + " [condition(KEEPREF|DELREF|ACKED)] IDS=ids(numids:integer id+)"},
	}
}

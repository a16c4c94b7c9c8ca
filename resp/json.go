package resp

// fromJSON are the commands on JSON documents. In Redis they belong to a module, so their versions are the module's.
var fromJSON = []Command{
	jsonCommand("arrappend", -4, Write|DenyOOM, "1.0.0", "path value+"),
	jsonCommand("arrindex", -4, ReadOnly, "1.0.0", "path value [range(start:integer [stop:integer])]"),
	jsonCommand("arrinsert", -5, Write|DenyOOM, "1.0.0", "path index:integer value+"),
	jsonCommand("arrlen", -2, ReadOnly, "1.0.0", "[path]"),
	jsonCommand("arrpop", -2, Write, "1.0.0", "[place(path [index:integer])]"),
	jsonCommand("arrtrim", 5, Write, "1.0.0", "path start:integer stop:integer"),
	jsonCommand("clear", -2, Write, "2.0.0", "[path]"),
	jsonCommand("del", -2, Write, "1.0.0", "[path]"),
	jsonCommand("forget", -2, Write, "1.0.0", "[path]"),
	jsonCommand("get", -2, ReadOnly, "1.0.0", "[INDENT=indent] [NEWLINE=newline] [SPACE=space] [path+]"),
	jsonCommand("merge", -4, Write|DenyOOM, "2.6.0", "path value"),
	jsonCommand("numincrby", 4, Write, "1.0.0", "path value:double"),
	jsonCommand("nummultby", 4, Write, "1.0.0", "path value:double"),
	jsonCommand("numpowby", 4, Write, "2.0.0", "path value:double"),
	jsonCommand("objkeys", -2, ReadOnly, "1.0.0", "[path]"),
	jsonCommand("objlen", -2, ReadOnly, "1.0.0", "[path]"),
	jsonCommand("resp", -2, ReadOnly, "1.0.0", "[path]"),
	jsonCommand("set", -4, Write|DenyOOM, "1.0.0", "path value [condition(NX|XX)] [FPHA=fpha-type(BF16|FP16|FP32|FP64)]"),
	jsonCommand("strappend", -3, Write|DenyOOM, "1.0.0", "[path] value"),
	jsonCommand("strlen", -2, ReadOnly, "1.0.0", "[path]"),
	jsonCommand("toggle", -2, Write, "2.0.0", "[path]"),
	jsonCommand("type", -2, ReadOnly, "1.0.0", "[path]"),
	{
		Name: "json.mget", Arity: -3,
		Flags:    ReadOnly | Module,
		FirstKey: 1, LastKey: -2, Step: 1,
		Categories: CatRead | CatSlow | CatJSON,
		KeySpecs:   []KeySpec{{Flags: KeyRO | KeyAccess, Begin: KeyBegin{Index: 1}, Find: KeyFind{LastKey: -2, Step: 1}}},
		Docs:       &Doc{Since: "1.0.0", Group: "module", Args: "key#0+ path"},
	},
	{
		Name: "json.mset", Arity: -4,
		Flags:    Write | DenyOOM | Module,
		FirstKey: 1, LastKey: -1, Step: 3,
		Categories: CatWrite | CatSlow | CatJSON,
		KeySpecs:   []KeySpec{{Flags: KeyRW | KeyAccess | KeyUpdate, Begin: KeyBegin{Index: 1}, Find: KeyFind{LastKey: -1, Step: 3}}},
		Docs:       &Doc{Since: "2.6.0", Group: "module", Args: "triplet(key#0 path value)+"},
	},
	{
		Name: "json.debug", Arity: -2, Flags: Module, Categories: CatSlow | CatJSON, Docs: &Doc{Since: "1.0.0", Group: "module"},
		Subcommands: []*Command{
			{Name: "json.debug|help", Arity: 2, Flags: Module, Categories: CatRead | CatSlow | CatJSON, Docs: &Doc{Since: "1.0.0", Group: "module"}},
			{
				Name: "json.debug|memory", Arity: -3,
				Flags:    ReadOnly | Module,
				FirstKey: 2, LastKey: 2, Step: 1,
				Categories: CatRead | CatSlow | CatJSON,
				KeySpecs:   []KeySpec{{Flags: KeyRO | KeyAccess, Begin: KeyBegin{Index: 2}, Find: KeyFind{Step: 1}}},
				Docs:       &Doc{Since: "1.0.0", Group: "module", Args: "key#0 [path]"},
			},
		},
	},
}

// jsonCommand is a command on one document. args follow the key.
func jsonCommand(name string, arity int, flags Flags, since string, args Args) Command {
	return ofModule(Command{Name: "json." + name, Arity: arity, Flags: flags, Categories: CatJSON}, since, args)
}

package resp

// fromRondo are the commands that no Redis has.
//
// The levels have two commands because one row cannot describe both forms: with
// the key of AT's inner command at the third place, clients that route by the
// row would look for a key in the form that has none, and some fail on it.
var fromRondo = []Command{
	{
		Name: "at", Arity: -3,
		Flags:    Write | NoScript,
		FirstKey: 3, LastKey: 3, Step: 1,
		Categories: CatSlow | CatConnection,
		KeySpecs: []KeySpec{{
			Flags: KeyRW | KeyAccess | KeyUpdate | KeyIncomplete,
			Begin: KeyBegin{Index: 3},
			Find:  KeyFind{Step: 1},
		}},
		Docs: &Doc{Since: "0.1.0", Group: "generic", Args: "level command [arg+]"},
	},
	{
		Name: "config|source", Arity: -3,
		Flags:      Admin | NoScript | Loading | Stale,
		Categories: CatAdmin | CatSlow | CatDangerous,
		Docs:       &Doc{Since: "0.1.0", Group: "server", Args: "parameter+"},
	},
	{
		Name: "config|unset", Arity: -3,
		Flags:      Admin | NoScript | Loading | Stale,
		Categories: CatAdmin | CatSlow | CatDangerous,
		Docs:       &Doc{Since: "0.1.0", Group: "server", Args: "parameter+"},
	},
	{
		Name: "consistency", Arity: -1,
		Flags:      NoScript | Loading | Stale | Fast | NoMulti,
		Categories: CatFast | CatConnection,
		Docs:       &Doc{Since: "0.1.0", Group: "connection", Args: "[levels(both|each([READ=read] [WRITE=write])|ORDER=order)]"},
	},
	{
		Name: "delctx", Arity: 3,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatString | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyDelete),
		Docs:       &Doc{Since: "0.1.0", Group: "string", Args: "key#0 context"},
	},
	{
		Name: "getctx", Arity: 2,
		Flags:    ReadOnly | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatRead | CatString | CatFast,
		KeySpecs:   firstKey(KeyRO | KeyAccess),
		Docs:       &Doc{Since: "0.1.0", Group: "string", Args: "key#0"},
	},
	{
		Name: "keyinfo", Arity: 2,
		Flags:    ReadOnly,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatKeyspace | CatRead | CatSlow,
		KeySpecs:   firstKey(KeyRO | KeyAccess),
		Docs:       &Doc{Since: "0.1.0", Group: "generic", Args: "key#0"},
	},
}

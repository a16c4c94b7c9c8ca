package resp

import "strings"

// fromLater are the commands and subcommands that Redis added after 7.0.
var fromLater = []Command{
	{
		Name: "delex", Arity: -2,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatString | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyDelete | KeyVariableFlags),
		Docs:       &Doc{Since: "8.4.0", Group: "string", Args: "key#0 [condition(IFEQ=ifeq-value|IFNE=ifne-value|IFDEQ=ifdeq-digest|IFDNE=ifdne-digest)]"},
	},
	{
		Name: "digest", Arity: 2,
		Flags:    ReadOnly | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatRead | CatString | CatFast,
		KeySpecs:   firstKey(KeyRO | KeyAccess),
		Docs:       &Doc{Since: "8.4.0", Group: "string", Args: "key#0"},
	},
	{
		Name: "increx", Arity: -2,
		Flags:    Write | DenyOOM | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatString | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyAccess | KeyUpdate),
		Docs: &Doc{
			Since: "8.8.0", Group: "string",
			Args: "key#0 [increment(BYFLOAT=float:double|BYINT=integer:integer)] [SATURATE] [LBOUND=lowerbound] [UBOUND=upperbound] " +
				"[expiration(" + expiryTimes + "|PERSIST)] [ENX]",
		},
	},
	{ // of Valkey
		Name: "delifeq", Arity: 3,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatString | CatFast,
		KeySpecs:   firstKey(KeyRM | KeyDelete),
		Docs:       &Doc{Since: "9.0.0", Group: "string", Args: "key#0 value"},
	},
	{
		Name: "msetex", Arity: -4,
		Flags:      Write | DenyOOM | MovableKeys,
		Categories: CatWrite | CatString | CatSlow,
		KeySpecs:   []KeySpec{{Flags: KeyOW | KeyUpdate, Begin: KeyBegin{Index: 1}, Find: KeyFind{NumKeys: true, FirstKey: 1, Step: 2}}},
		Docs: &Doc{
			Since: "8.4.0", Group: "string",
			Args: "numkeys:integer data(key#0 value)+ [condition(NX|XX)] [expiration(" + expiryTimes + "|KEEPTTL)]",
		},
	},
	{
		Name: "waitaof", Arity: 4,
		Categories: CatSlow | CatConnection,
		Tips:       []string{"request_policy:all_shards", "response_policy:agg_min"},
		Docs:       &Doc{Since: "7.2.0", Group: "generic", Args: "numlocal:integer numreplicas:integer timeout:integer"},
	},
	{ // of Valkey
		Name: "client|capa", Arity: -3,
		Flags:      NoScript | Loading | Stale,
		Categories: CatSlow | CatConnection,
		Docs:       &Doc{Since: "8.0.0", Group: "connection", Args: "capability+"},
	},
	{ // of Valkey
		Name: "script|show", Arity: 3,
		Flags:      NoScript | Stale,
		Categories: CatSlow | CatScripting,
		Docs:       &Doc{Since: "8.0.0", Group: "scripting", Args: "sha1"},
	},
	{
		Name: "client|setinfo", Arity: 4,
		Flags:      NoScript | Loading | Stale,
		Categories: CatSlow | CatConnection,
		Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
		Docs:       &Doc{Since: "7.2.0", Group: "connection", Args: "attr(LIB-NAME=libname|LIB-VER=libver)"},
	},
	{
		Name: "client|no-touch", Arity: 3,
		Flags:      NoScript | Loading | Stale,
		Categories: CatSlow | CatConnection,
		Docs:       &Doc{Since: "7.2.0", Group: "connection", Args: "enabled(ON|OFF)"},
	},
	{
		Name: "cluster|myshardid", Arity: 2,
		Flags:      Stale,
		Categories: CatSlow,
		Tips:       []string{"nondeterministic_output"},
		Docs:       &Doc{Since: "7.2.0", Group: "cluster"},
	},

	deletesEntries("xdelex", -5, "key#0"),
	deletesEntries("xackdel", -6, "key#0 group"),
	{
		Name: "xnack", Arity: -7,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatStream | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyUpdate),
		Docs: &Doc{
			Since: "8.8.0", Group: "stream",
			Args: "key#0 group mode(SILENT|FAIL|FATAL) IDS=ids(numids:integer id+) [RETRYCOUNT=count:integer] [FORCE]",
		},
	},

	expiresFields("hexpire", "seconds:integer"),
	expiresFields("hpexpire", "milliseconds:integer"),
	expiresFields("hexpireat", "unix-time-seconds:unix-time"),
	expiresFields("hpexpireat", "unix-time-milliseconds:unix-time"),
	ofFields("httl", "7.4.0", readsFields),
	ofFields("hpttl", "7.4.0", readsFields),
	ofFields("hexpiretime", "7.4.0", readsFields),
	ofFields("hpexpiretime", "7.4.0", readsFields),
	ofFields("hpersist", "7.4.0", KeyRW|KeyUpdate),
	ofFields("hgetdel", "8.0.0", KeyRW|KeyAccess|KeyDelete),
	{
		Name: "hgetex", Arity: -5,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatHash | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyAccess | KeyUpdate),
		Docs:       &Doc{Since: "8.0.0", Group: "hash", Args: "key#0 [expiration(" + expiryTimes + "|PERSIST)] " + fieldNames},
	},
	{
		Name: "hsetex", Arity: -6,
		Flags:    Write | DenyOOM | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatHash | CatFast,
		KeySpecs:   firstKey(KeyRW | KeyUpdate),
		Docs: &Doc{
			Since: "8.0.0", Group: "hash",
			Args: "key#0 [key-condition(NX|XX)] [condition(FNX|FXX)] [expiration(" + expiryTimes + "|KEEPTTL)] FIELDS=fields(numfields:integer data(field value)+)",
		},
	},
}

const (
	readsFields = KeyRO | KeyAccess
	fieldNames  = "FIELDS=fields(numfields:integer field+)"
	expiryTimes = "EX=seconds:integer|PX=milliseconds:integer|EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time"
)

// ofFields is a command whose arguments are a key and the names of fields.
func ofFields(name, since string, key KeyFlags) Command {
	c := Command{
		Name: name, Arity: -5,
		Flags:    Write | Fast,
		FirstKey: 1, LastKey: 1, Step: 1,
		Categories: CatWrite | CatHash | CatFast,
		KeySpecs:   firstKey(key),
		Docs:       &Doc{Since: since, Group: "hash", Args: "key#0 " + fieldNames},
	}
	if key == readsFields {
		c.Flags, c.Categories = ReadOnly|Fast, CatRead|CatHash|CatFast
	}
	return c
}

// expiresFields is a command of the HEXPIRE family.
func expiresFields(name string, when Args) Command {
	c := ofFields(name, "7.4.0", KeyRW|KeyUpdate)
	c.Arity = -6
	c.Docs.Args = "key#0 " + when + " [condition(NX|XX|GT|LT)] " + fieldNames
	return c
}

// ofModule completes a command of a module whose first argument is its only key. args follow the key.
func ofModule(c Command, since string, args Args) Command {
	access, key, speed := CatRead, KeyRO|KeyAccess, CatSlow
	if c.Is(Write) {
		access, key = CatWrite, KeyRW|KeyAccess|KeyUpdate
	}
	if c.Is(Fast) {
		speed = CatFast
	}
	c.Flags |= Module
	c.Categories |= access | speed
	c.FirstKey, c.LastKey, c.Step, c.KeySpecs = 1, 1, 1, firstKey(key)
	c.Docs = &Doc{Since: since, Group: "module", Args: Args(strings.TrimSpace("key#0 " + string(args)))}
	return c
}

func firstKey(flags KeyFlags) []KeySpec {
	return []KeySpec{{Flags: flags, Begin: KeyBegin{Index: 1}, Find: KeyFind{Step: 1}}}
}

// docSetConditions is SET's documentation with the conditions of Redis 8.4
// and Rondo's CTX beside NX and XX.
func docSetConditions(set *Doc) *Doc {
	d := *set
	d.Args = Args(strings.Replace(string(d.Args), "NX|XX", "NX|XX|IFEQ=ifeq-value@8.4.0|IFNE=ifne-value@8.4.0|IFDEQ=ifdeq-digest@8.4.0|IFDNE=ifdne-digest@8.4.0|CTX=context@0.1.0", 1))
	return &d
}

// withOption returns a command with the optional last argument that a later version has added.
func withOption(c *Command, option Args) *Command {
	later, docs := *c, *c.Docs
	docs.Args += " [" + option + "]"
	later.Docs, later.Arity = &docs, min(c.Arity, -c.Arity)
	return &later
}

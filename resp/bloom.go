package resp

// fromBloom are the commands on Bloom filters. In Redis they belong to a module, so their versions are the module's.
var fromBloom = []Command{
	bloomCommand("add", 3, Write|DenyOOM, "1.0.0", "item"),
	bloomCommand("card", 2, ReadOnly|Fast, "2.4.4", ""),
	bloomCommand("debug", 2, ReadOnly, "1.0.0", ""),
	bloomCommand("exists", 3, ReadOnly, "1.0.0", "item"),
	bloomCommand("info", -2, ReadOnly|Fast, "1.0.0", "[field(CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION)]"),
	bloomCommand("insert", -4, Write|DenyOOM, "1.0.0",
		"[CAPACITY=capacity:integer] [ERROR=error:double] [EXPANSION=expansion:integer] [NOCREATE] [NONSCALING] ITEMS item+"),
	bloomCommand("loadchunk", 4, Write|DenyOOM, "1.0.0", "iterator:integer data"),
	bloomCommand("madd", -3, Write|DenyOOM, "1.0.0", "item+"),
	bloomCommand("mexists", -3, ReadOnly, "1.0.0", "item+"),
	bloomCommand("reserve", -4, Write|DenyOOM|Fast, "1.0.0", "error-rate:double capacity:integer [EXPANSION=expansion:integer] [NONSCALING]"),
	bloomCommand("scandump", 3, ReadOnly, "1.0.0", "iterator:integer"),
}

// bloomCommand is a command on one filter. args follow the key.
func bloomCommand(name string, arity int, flags Flags, since string, args Args) Command {
	return ofModule(Command{Name: "bf." + name, Arity: arity, Flags: flags, Categories: CatBloom}, since, args)
}

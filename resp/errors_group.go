package resp

// The errors of consumer groups.
const (
	ErrGroupExists   Error = "BUSYGROUP Consumer Group name already exists"
	ErrGroupNeedsKey Error = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option " +
		"to create an empty stream automatically."
	ErrEntriesRead   Error = "ERR value for ENTRIESREAD must be positive or -1"
	ErrLastIDOfGroup Error = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying " +
		"a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set."
	ErrLastEntryOfGroup Error = "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying " +
		"a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set."
	ErrClaimCount Error = "ERR COUNT must be > 0"
)

// NoGroup is the error of XGROUP and XINFO for a stream without that group.
func NoGroup(key, group []byte) Error {
	return Error("NOGROUP No such consumer group '" + cString(group) + "' for key name '" + cString(key) + "'")
}

// NoKeyOrGroup is the error of XPENDING, XCLAIM and XAUTOCLAIM for a missing key or group.
func NoKeyOrGroup(key, group []byte) Error {
	return Error("NOGROUP No such key '" + cString(key) + "' or consumer group '" + cString(group) + "'")
}

// NoGroupToRead is NoKeyOrGroup for XREADGROUP.
func NoGroupToRead(key, group []byte) Error {
	return NoKeyOrGroup(key, group) + " in XREADGROUP with GROUP option"
}

// InvalidArgument refuses an argument of XCLAIM or XAUTOCLAIM that is no integer.
func InvalidArgument(argument, command string) Error {
	return Error("ERR Invalid " + argument + " argument for " + command)
}

// UnknownClaimOption refuses an argument of XCLAIM.
func UnknownClaimOption(opt []byte) Error {
	return Error("ERR Unrecognized XCLAIM option '" + cString(opt) + "'")
}

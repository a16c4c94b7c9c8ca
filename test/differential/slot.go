package differential

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/test/harness"
)

// oneSlot says whether keys lie together.
func oneSlot(keys []string) bool {
	for _, k := range keys {
		if harness.SlotOf(k) != harness.SlotOf(keys[0]) {
			return false
		}
	}
	return true
}

// apart says whether one server refuses what the other does, so that the databases differ after it. A cluster of Redis refuses keys of
// several slots and other databases, and a ring refuses SWAPDB. TestReasons sends such commands.
func apart(port Port, args []string) bool {
	if !port.inOneSlot() {
		return port.onRing() && strings.EqualFold(args[0], "SWAPDB")
	}
	switch strings.ToUpper(args[0]) {
	case "SWAPDB", "SELECT", "MOVE":
		return true
	case "COPY":
		return slices.ContainsFunc(args, func(a string) bool { return strings.EqualFold(a, "DB") }) || !oneSlot(args[1:min(3, len(args))])
	case "SORT", "GEORADIUS", "GEORADIUSBYMEMBER":
		keys := args[1:min(2, len(args))]
		for i := 2; i < len(args)-1; i++ {
			if strings.EqualFold(args[i], "STORE") {
				keys = append(slices.Clip(keys), args[i+1])
			}
		}
		return !oneSlot(keys)
	case "LCS", "RENAME", "RENAMENX", "SMOVE", "ZRANGESTORE", "GEOSEARCHSTORE", "LMOVE", "RPOPLPUSH", "BLMOVE", "BRPOPLPUSH":
		return !oneSlot(args[1:min(3, len(args))])
	case "BITOP":
		return !oneSlot(args[min(2, len(args)):])
	case "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX":
		return len(args) > 2 && !oneSlot(args[1:len(args)-1])
	case "SINTERCARD", "ZINTERCARD", "ZUNION", "ZINTER", "ZDIFF", "ZMPOP", "LMPOP":
		return !oneSlot(numbered(args, 1))
	case "BLMPOP", "BZMPOP":
		return !oneSlot(numbered(args, 2))
	case "ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE":
		return !oneSlot(append(numbered(args, 2), args[1:min(2, len(args))]...))
	case "MGET", "PFCOUNT", "PFMERGE", "DEL", "UNLINK", "EXISTS", "TOUCH", "WATCH", "SINTER", "SUNION", "SDIFF", "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE":
		return !oneSlot(args[1:])
	case "MSET", "MSETNX":
		var keys []string
		for i := 1; i < len(args); i += 2 {
			keys = append(keys, args[i])
		}
		return !oneSlot(keys)
	}
	return false
}

// numbered returns the keys whose number is argument at, none where that is wrong.
func numbered(args []string, at int) []string {
	if len(args) <= at {
		return nil
	}
	n, err := strconv.Atoi(args[at])
	if err != nil || n < 1 || n > len(args)-at-1 {
		return nil
	}
	return slices.Clone(args[at+1 : at+1+n])
}

// watchTag names the slot of all keys of a cluster client's transactions.
const watchTag = "{t}"

package main

import (
	"strings"

	"github.com/rondokv/rondo/resp"
)

// flagConst names the constants of resp.Flags.
var flagConst = map[string]string{
	"write": "Write", "readonly": "ReadOnly", "denyoom": "DenyOOM", "module": "Module",
	"admin": "Admin", "pubsub": "PubSub", "noscript": "NoScript", "blocking": "Blocking",
	"loading": "Loading", "stale": "Stale", "skip_monitor": "SkipMonitor",
	"skip_slowlog": "SkipSlowlog", "asking": "Asking", "fast": "Fast", "no_auth": "NoAuth",
	"may_replicate": "MayReplicate", "no_mandatory_keys": "NoMandatoryKeys",
	"protected": "Protected", "no_async_loading": "NoAsyncLoading", "no_multi": "NoMulti",
	"movablekeys": "MovableKeys", "allow_busy": "AllowBusy",
}

// categoryConsts names the constants of resp.Categories.
func categoryConsts() map[string]string {
	consts := map[string]string{"@sortedset": "CatSortedSet", "@hyperloglog": "CatHyperLogLog", "@pubsub": "CatPubSub"}
	for _, name := range resp.CategoryNames() {
		if consts[name] == "" {
			consts[name] = "Cat" + strings.ToUpper(name[1:2]) + name[2:]
		}
	}
	return consts
}

// keyFlagConst names the constants of resp.KeyFlags.
var keyFlagConst = map[string]string{
	"RO": "KeyRO", "RW": "KeyRW", "OW": "KeyOW", "RM": "KeyRM", "access": "KeyAccess",
	"update": "KeyUpdate", "insert": "KeyInsert", "delete": "KeyDelete",
	"not_key": "KeyNotKey", "incomplete": "KeyIncomplete",
	"variable_flags": "KeyVariableFlags",
}

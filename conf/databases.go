package conf

import (
	"slices"
	"strconv"
	"strings"
)

const (
	// defaultDatabases is also the least number of databases. Only these first databases can have one slot.
	defaultDatabases = 16
	maxDatabases     = 128
)

// OneSlotDatabases is databases.one-slot as numbers, ascending.
func (c Config) OneSlotDatabases() []uint8 {
	dbs, _ := parseDatabases(c.OneSlot)
	return dbs
}

// databaseList reads numbers of databases but 0, of which cluster clients know where its keys are: 1,2 or [1, 2].
func databaseList(field func(*Config) *string) codec {
	return textCodec(KindList, "numbers of databases from 1 to 15 such as 1,2", field, func(text string) (string, bool) {
		dbs, ok := parseDatabases(text)
		if !ok {
			return "", false
		}
		words := make([]string, len(dbs))
		for i, db := range dbs {
			words[i] = strconv.Itoa(int(db))
		}
		return strings.Join(words, ","), true
	}).separatedBy(",")
}

func parseDatabases(text string) (dbs []uint8, ok bool) {
	text = strings.TrimSpace(text)
	if inner, opened := strings.CutPrefix(text, "["); opened {
		if text, ok = strings.CutSuffix(inner, "]"); !ok {
			return nil, false
		}
	}
	if strings.TrimSpace(text) == "" {
		return nil, true
	}
	for part := range strings.SplitSeq(text, ",") {
		db, err := strconv.Atoi(strings.TrimSpace(part))
		if err != nil || db < 1 || db >= defaultDatabases {
			return nil, false
		}
		dbs = append(dbs, uint8(db))
	}
	slices.Sort(dbs)
	return slices.Compact(dbs), true
}

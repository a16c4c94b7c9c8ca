package differential

import (
	"slices"
	"strconv"
	"strings"
)

// subcommandsOf is the place of the subcommands' rows in a row of COMMAND, its
// last.
const subcommandsOf = 9

// rowsAgree compares two lists of rows of COMMAND by what both have: their
// sets are in no order, and a row is missing where a server lacks the command.
func rowsAgree(a, b Reply) bool {
	if a.Mark != b.Mark {
		return false
	}
	theirs := map[string]Reply{}
	for _, row := range b.Elems {
		if len(row.Elems) > subcommandsOf {
			theirs[row.Elems[0].Text] = row
		}
	}
	for _, row := range a.Elems {
		if len(row.Elems) <= subcommandsOf {
			continue
		}
		if other, both := theirs[row.Elems[0].Text]; both && !rowAgrees(row, other) {
			return false
		}
	}
	return true
}

// laterTips are the commands whose tips Redis has corrected after 7.0. A test of package resp compares their tips with Redis 7.4.
const laterTips = "msetnx scan randomkey client|setname config|rewrite config|resetstat latency|reset acl|setuser acl|deluser acl|save"

func rowAgrees(a, b Reply) bool {
	if len(a.Elems) != len(b.Elems) || !rowsAgree(a.Elems[subcommandsOf], b.Elems[subcommandsOf]) {
		return false
	}
	a.Elems, b.Elems = slices.Clone(a.Elems[:subcommandsOf]), slices.Clone(b.Elems[:subcommandsOf])
	if name := a.Elems[0].Text; name == "zrank" || name == "zrevrank" {
		a.Elems[1] = b.Elems[1] // the arity: Redis 7.0 lacks WITHSCORE
	}
	if slices.Contains(strings.Fields(laterTips), a.Elems[0].Text) {
		a.Elems[tipsOf] = b.Elems[tipsOf]
	}
	return unordered(withoutNotes(a)) == unordered(withoutNotes(b))
}

// withoutNoScript removes the flag noscript from the rows of the commands that wait.
func withoutNoScript(rows Reply) Reply {
	rows.Elems = slices.Clone(rows.Elems)
	for i, row := range rows.Elems {
		if len(row.Elems) <= flagsOf || row.Elems[0].Text != "wait" && !refusedInOldScripts([]string{row.Elems[0].Text}) {
			continue
		}
		row.Elems = slices.Clone(row.Elems)
		set := &row.Elems[flagsOf]
		set.Elems = slices.DeleteFunc(slices.Clone(set.Elems), func(flag Reply) bool { return flag.Text == "noscript" })
		set.Text = strconv.Itoa(len(set.Elems))
		rows.Elems[i] = row
	}
	return rows
}

// withoutNotes empties the notes of key specs, which each server words in its
// own way.
func withoutNotes(r Reply) Reply {
	r.Elems = slices.Clone(r.Elems)
	for i, e := range r.Elems {
		r.Elems[i] = withoutNotes(e)
	}
	return masked(r, "notes")
}

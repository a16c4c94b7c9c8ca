//go:build blackbox

package documents

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// rule is a known difference between Kvrocks and Rondo. No rule excuses a command. A rule derives the exact expected outcome from the
// answers of Kvrocks, without a look at Rondo. Only the last two rules are different: they put both replies into the same order.
type rule struct {
	name   string
	apply  func(*trial)
	reason string
}

func rules() []rule {
	return []rule{
		{"reversed results", reversedResults, "Kvrocks changes the elements of an array backwards, and replies in that order. " +
			"The examples of Redis list results in the order of the document."},
		{"missing key", missingKey, "Kvrocks returns null for a missing key. The JSON.OBJKEYS page of Redis has an error for a $ path, " +
			"and Rondo treats similar commands alike."},
		{"new member", newMember, "Kvrocks cannot add a member at some paths that it can read, such as one with a negative index. " +
			"So the test has it replace the parent."},
		{"no match", noMatch, "Kvrocks creates missing parents, and returns OK if it has set nothing. Redis only adds a member to an existing " +
			"object. Its JSON.SET page has null for a missing parent, and errors for a missing index and for a dynamic path."},
		{"NX and XX", condition, "Kvrocks lacks these options. Its matches decide whether the command has an effect."},
		{"kinds of numbers", kindsOfNumbers, "Kvrocks calculates with floats, and stores a whole result as an integer. " +
			"In Rondo numbers keep their kind: two integers give an exact integer, and any other operands give a float."},
		{"insert out of range", insertOutOfRange, "Kvrocks skips an array that is too short. Redis requires an index in the array's range."},
		{"nested matches", nestedMatches, "Kvrocks also counts the matches inside a value that it deletes or clears. " +
			"Rondo counts the outermost matches; the JSON.DEL page of Redis leaves this open."},
		{"empty root", emptyRoot, "Redis deletes the key when JSON.DEL removes the last member or element of the root. Kvrocks keeps it."},
		{"null patch", nullPatch, "Kvrocks deletes the match. In RFC 7396, which Redis follows, a patch that is no object replaces its target."},
		{"invalid patch", invalidPatch, "Kvrocks returns null for a patch that is not JSON. Redis documents only OK and errors."},
		{"empty search", emptySearch, "Kvrocks 2.14 can crash when JSON.ARRINDEX has nothing to search, so it is asked only about the " +
			"other matches. Redis returns -1 for an empty array or an inverse range."},
		{"integer or float", integerOrFloat, "JSON.ARRINDEX of Kvrocks finds 2.0 for 2. Rondo keeps the kinds apart; Redis documents neither."},
		{"legacy path", legacyPath, "Kvrocks lacks legacy paths, and gets the same path with $. Redis replies with the single result."},
		{"order of members", orderOfMembers, "Kvrocks sorts members by name, and Redis keeps their order. " +
			"JSON.OBJKEYS and JSON.RESP are compared without the order of members, and JSON.RESP without the notation of floats."},
		{"order of matches", orderOfMatches, "The matches of a wildcard, a filter, a list of names or a descent follow the order of members. " +
			"They are compared in any order."},
	}
}

func reversedResults(x *trial) {
	results, ok := x.want.reply.(array)
	if ok && x.path.widest() == elements && x.is("NUMINCRBY", "NUMMULTBY", "ARRAPPEND", "ARRINSERT", "ARRPOP", "ARRTRIM") {
		results = slices.Clone(results)
		slices.Reverse(results)
		x.want.reply = results
	}
}

func missingKey(x *trial) {
	if x.before == absent && x.is("CLEAR", "TOGGLE", "ARRLEN", "OBJKEYS", "ARRINDEX", "ARRINSERT", "ARRTRIM") {
		x.want.reply = refused
	}
}

// adds reports whether the command writes valid JSON to a path that the document lacks.
func (x *trial) adds() bool {
	return x.is("SET", "MERGE") && !is[special](x.before) && len(x.matches) == 0 && !is[special](decode(x.args[0]))
}

func newMember(x *trial) {
	last := len(x.path) - 1
	if !x.adds() || x.path.widest() > element || x.path[last].selector != member {
		return
	}
	for _, parent := range x.instead("GET", x.path[:last]).reply.(array) {
		if o, ok := parent.(object); ok {
			o[strings.Trim(x.path[last].text, `.[]'"`)] = decode(x.args[0])
			x.want = x.instead("SET", x.path[:last], encode(o))
		}
	}
}

func noMatch(x *trial) {
	if !x.adds() {
		return
	}
	last := len(x.path) - 1
	switch {
	case x.path.widest() > element || x.path[last].selector == element:
		x.wantNoChange(refused)
	case !equal(x.instead("TYPE", x.path[:last]).reply, array{"object"}):
		x.wantNoChange(absent)
	}
}

func condition(x *trial) {
	unmet := x.condition == "NX" && len(x.matches) > 0 || x.condition == "XX" && len(x.matches) == 0
	if unmet && x.before != refused && !is[special](decode(x.args[0])) {
		x.wantNoChange(absent)
	}
}

func kindsOfNumbers(x *trial) {
	if !x.is("NUMINCRBY", "NUMMULTBY") || !x.ran() {
		return
	}
	operand := decode(x.args[0])
	result := func(v any) any {
		switch {
		case !isNumber(v):
			return nil
		case is[int64](v) && is[int64](operand):
			return calculate(x.name, v.(int64), operand.(int64))
		}
		return calculate(x.name, toFloat(v).(float64), toFloat(operand).(float64))
	}
	const mark = 1e300 // absorbs every number that is added to it
	exact := outcome{reply: each(x.matches, result), doc: mapMarked(x.before, x.instead("NUMINCRBY", x.path, encode(mark)).doc, mark, result)}
	if equal(rounded(exact.doc), rounded(x.want.doc)) && equal(sorted(rounded(exact.reply)), sorted(rounded(x.want.reply))) {
		x.want.doc = exact.doc
		if !equal(sorted(exact.reply), sorted(x.want.reply)) {
			x.want.reply = exact.reply
		}
	}
}

func calculate[T int64 | float64](command string, a, b T) T {
	if command == "NUMINCRBY" {
		return a + b
	}
	return a * b
}

// rounded turns all numbers into floats, and drops the last digits where a float cannot hold every integer.
func rounded(v any) any {
	return mapLeaves(v, func(leaf any) any {
		if f, ok := toFloat(leaf).(float64); ok && math.Abs(f) > 1<<52 {
			return strconv.FormatFloat(f, 'e', 10, 64)
		}
		return toFloat(leaf)
	})
}

func insertOutOfRange(x *trial) {
	if !x.is("ARRINSERT") || !x.ran() {
		return
	}
	index := int(decode(x.args[0]).(int64))
	for _, m := range x.matches {
		if a, ok := m.(array); ok && max(index, -index) > len(a) {
			x.wantNoChange(refused)
		}
	}
}

func nestedMatches(x *trial) {
	if !x.is("DEL", "FORGET", "CLEAR") || !x.ran() || x.path.widest() != descent || len(x.matches) == 0 {
		return
	}
	const mark = "outermost match"
	var count int64
	mapMarked(x.before, x.instead("SET", x.path, encode(mark)).doc, mark, func(v any) any {
		if !x.is("CLEAR") || (isNumber(v) || is[array](v) || is[object](v)) && !slices.Contains([]string{"0", "0.0", "[]", "{}"}, encode(v)) {
			count++
		}
		return v
	})
	x.want.reply = count
}

func emptyRoot(x *trial) {
	if x.is("DEL", "FORGET") && len(x.matches) > 0 && (equal(x.want.doc, object{}) || equal(x.want.doc, array{})) {
		x.want.doc = absent
	}
}

func nullPatch(x *trial) {
	if x.is("MERGE") && x.args[0] == "null" && len(x.matches) > 0 {
		x.want = x.instead("SET", x.path, "null")
	}
}

func invalidPatch(x *trial) {
	if x.is("MERGE") && x.want.reply == absent && is[special](decode(x.args[0])) {
		x.want.reply = refused
	}
}

// searchesNothing reports whether the command is a JSON.ARRINDEX whose range in this value is empty or inverse.
func (x *trial) searchesNothing(v any) bool {
	a, ok := v.(array)
	if !ok || !x.is("ARRINDEX") {
		return false
	}
	bounds := [2]int{0, len(a)}
	for i, arg := range x.args[1:] {
		if n, _ := strconv.Atoi(arg); n > 0 { // both servers refuse an invalid index
			bounds[i] = n
		} else if n < 0 {
			bounds[i] = max(len(a)+n, 0)
		}
	}
	return len(a) == 0 || min(bounds[0], len(a)-1) >= bounds[1]
}

// searchEach asks Kvrocks about one match at a time, with converted leaves.
func (x *trial) searchEach(convert func(any) any) any {
	args := append([]string{encode(mapLeaves(decode(x.args[0]), convert))}, x.args[1:]...)
	return each(x.matches, func(v any) any {
		switch {
		case !is[array](v):
			return absent
		case x.searchesNothing(v):
			return int64(-1)
		}
		single := trial{kvrocks: x.kvrocks, before: mapLeaves(v, convert)}
		return single.instead("ARRINDEX", nil, args...).reply.(array)[0]
	})
}

func emptySearch(x *trial) {
	if x.ran() && slices.ContainsFunc(x.matches, x.searchesNothing) {
		x.want.reply = x.searchEach(func(leaf any) any { return leaf })
	}
}

// integerOrFloat repeats the search with strings in place of the floats.
func integerOrFloat(x *trial) {
	if !x.is("ARRINDEX") || !x.ran() {
		return
	}
	x.want.reply = x.searchEach(func(leaf any) any {
		if is[float64](leaf) {
			return encode(leaf)
		}
		return leaf
	})
}

func legacyPath(x *trial) {
	if !x.legacy {
		return
	}
	results, ok := x.want.reply.(array)
	switch {
	case x.before == absent && x.is("STRLEN", "ARRLEN", "OBJLEN", "OBJKEYS"):
		x.want.reply = absent
	case !ok:
	case x.is("MGET"):
		x.want.reply = each(results, func(v any) any {
			if matches, _ := v.(array); len(matches) > 0 {
				return matches[0]
			}
			return absent
		})
	case len(results) == 0 && x.is("TYPE", "OBJLEN", "OBJKEYS"):
		x.want.reply = absent
	case len(results) == 0:
		x.want.reply = refused
	case x.is("GET", "RESP") || x.is("ARRPOP") && is[array](x.matches[0]):
		x.want.reply = results[0]
	case results[0] == absent || results[0] == nil: // the value has the wrong type
		x.want.reply = refused
	case x.is("TOGGLE"):
		x.want.reply = strconv.FormatBool(results[0] == int64(1))
	default:
		x.want.reply = results[0]
	}
}

// normalize applies a function to both replies, unless they are equal already.
func (x *trial) normalize(f func(any) any) {
	if !equal(x.want.reply, x.got.reply) {
		x.want.reply, x.got.reply = f(x.want.reply), f(x.got.reply)
	}
}

func orderOfMembers(x *trial) {
	switch {
	case x.is("RESP"):
		x.normalize(fromRESP)
	case x.is("OBJKEYS") && x.legacy:
		x.normalize(sorted)
	case x.is("OBJKEYS"):
		x.normalize(func(v any) any { return each(v, sorted) })
	}
}

// fromRESP restores the objects and floats in a reply of JSON.RESP.
func fromRESP(v any) any {
	if text, ok := v.(string); ok {
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return f
		}
	}
	a, _ := v.(array)
	if len(a)%2 == 0 || a[0] != "{" {
		return each(v, fromRESP)
	}
	var members array
	for pair := range slices.Chunk(a[1:], 2) {
		members = append(members, array{pair[0], fromRESP(pair[1])})
	}
	return object{"{": sorted(members)}
}

func orderOfMatches(x *trial) {
	if x.path.widest() < children {
		return
	}
	x.normalize(func(v any) any {
		if byPath, ok := v.(object); ok && len(byPath) == 2 && x.is("GET") {
			return object{x.path.String(): sorted(byPath[x.path.String()]), x.args[0]: byPath[x.args[0]]}
		}
		if x.is("MGET") {
			return each(v, sorted)
		}
		return sorted(v)
	})
}

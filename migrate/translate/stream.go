package translate

import (
	"slices"

	"github.com/rondokv/rondo/resp"
)

const lostProducers = "Rondo has no idempotent XADD (IDMP). The entries were imported, but not the producers' ids and the settings of XCFGSET."

type rewrite func(args [][]byte) (out [][]byte, lost string, err error)

// streamRewrite returns nil for a command that needs no rewriting.
func streamRewrite(name string) rewrite {
	switch name {
	case "xadd", "xtrim":
		return addOrTrim
	case "xdelex", "xackdel":
		return deleteEntries
	case "xcfgset", "xidmprecord":
		return func([][]byte) ([][]byte, string, error) { return nil, lostProducers, nil }
	}
	return nil
}

// groupsLua is the start of the scripts that delete entries. Redis 8 has three policies for an entry that a group still needs:
// keepref deletes the entry, delref also acknowledges it in every group, and acked keeps it.
const groupsLua = `
local key, policy = KEYS[1], ARGV[1]
local groups = {}
if redis.call('EXISTS', key) == 0 then return 0 end
for i, fields in ipairs(redis.call('XINFO', 'GROUPS', key)) do
  groups[i] = {}
  for j = 1, #fields, 2 do groups[i][fields[j]] = fields[j + 1] end
end
local function padded(id)
  local ms, seq = string.match(id, '^(%d+)-?(%d*)')
  return string.rep('0', 20 - #ms) .. ms .. string.rep('0', 20 - #seq) .. seq
end
local function full(id) return string.find(id, '-', 1, true) and id or id .. '-0' end
local function delivered(id)
  for _, g in ipairs(groups) do
    if padded(g['last-delivered-id']) < padded(id) then return false end
  end
  return true
end
local function deletable(id)
  if policy == 'acked' and not delivered(id) then return false end
  for _, g in ipairs(groups) do
    if policy == 'delref' then redis.call('XACK', key, g.name, id) end
    if policy == 'acked' and #redis.call('XPENDING', key, g.name, id, id, 1) > 0 then return false end
  end
  return true
end
`

// deleteLua takes the policy, 1 or 0 for whether a group acknowledges first, that group, and the ids.
const deleteLua = groupsLua + `
for i = 4, #ARGV do
  local id = full(ARGV[i])
  if (ARGV[2] == '0' or redis.call('XACK', key, ARGV[3], id) == 1) and deletable(id) then redis.call('XDEL', key, id) end
end
return 0`

// trimLua takes the policy, maxlen or minid, the threshold, and the arguments of an XADD that comes first, if any.
// It deletes with XTRIM where it can, because XDEL also raises the stream's max-deleted-entry-id.
// So that id is higher than in Redis after a trim that passes over a pending entry.
const trimLua = `
if #ARGV > 3 then redis.call('XADD', KEYS[1], unpack(ARGV, 4)) end` + groupsLua + `
local length, from, kept = redis.call('XLEN', key), '-', false
repeat
  local entries = redis.call('XRANGE', key, from, '+', 'COUNT', 16)
  for _, entry in ipairs(entries) do
    local id = entry[1]
    if ARGV[2] == 'maxlen' and length <= tonumber(ARGV[3]) then return 0 end
    if ARGV[2] == 'minid' and padded(id) >= padded(ARGV[3]) then return 0 end
    if policy == 'acked' and not delivered(id) then return 0 end
    if deletable(id) then
      length = length - 1
      if kept then redis.call('XDEL', key, id) else redis.call('XTRIM', key, 'MAXLEN', length) end
    else
      kept = true
    end
    from = '(' .. id
  end
until #entries < 16
return 0`

func isPolicy(arg []byte) bool { return isAny(arg, "keepref", "delref", "acked") }

// addOrTrim rewrites XADD and XTRIM. A master turns an approximate trim into an exact trim but leaves its LIMIT, which a replica ignores.
func addOrTrim(args [][]byte) (out [][]byte, lost string, err error) {
	if len(args) < 4 {
		return nil, "", errArguments
	}
	var trim, limit, flags [][]byte
	policy, rest := "keepref", args[2:]
	for len(rest) > 0 {
		n := 1
		switch word := rest[0]; {
		case isPolicy(word):
			policy = resp.Lower(word)
		case isAny(word, "nomkstream"):
			flags = rest[:1]
		case isAny(word, "maxlen", "minid") && len(rest) > 1:
			if n = 2; len(rest) > 2 && isAny(rest[1], "=", "~") {
				n = 3
			}
			trim = rest[:n]
		case isAny(word, "limit") && len(rest) > 1:
			n, limit = 2, rest[:2]
		case isAny(word, "idmpauto") && len(rest) > 1:
			n, lost = 2, lostProducers
		case isAny(word, "idmp") && len(rest) > 2:
			n, lost = 3, lostProducers
		default:
			n = 0
		}
		if n == 0 {
			break
		}
		rest = rest[n:]
	}
	if policy != "keepref" && trim != nil {
		return eval(trimLua, args[1], words(policy, resp.Lower(trim[0])), trim[len(trim)-1:], flags, rest), lost, nil
	}
	if len(trim) < 3 || !isAny(trim[1], "~") {
		limit = nil
	}
	return slices.Concat(args[:2], flags, trim, limit, rest), lost, nil
}

// deleteEntries rewrites XDELEX and XACKDEL.
func deleteEntries(args [][]byte) ([][]byte, string, error) {
	group, from := words("0", ""), 2
	if isAny(args[0], "xackdel") && len(args) > 2 {
		group, from = append(words("1"), args[2]), 3
	}
	ids, options, ok := cutIDs(args[min(from, len(args)):])
	if !ok || len(options) > 1 || len(options) == 1 && !isPolicy(options[0]) {
		return nil, "", errArguments
	}
	policy := "keepref"
	if len(options) == 1 {
		policy = resp.Lower(options[0])
	}
	if policy == "keepref" && from == 2 {
		return slices.Concat(words("XDEL"), args[1:2], ids), "", nil
	}
	return eval(deleteLua, args[1], words(policy), group, ids), "", nil
}

// cutIDs separates "IDS n id..." from the options before and after it.
func cutIDs(args [][]byte) (ids, options [][]byte, ok bool) {
	at := slices.IndexFunc(args, func(arg []byte) bool { return isAny(arg, "ids") })
	if at < 0 || at+1 == len(args) {
		return nil, nil, false
	}
	rest := args[at+2:]
	n, ok := resp.ParseInt(args[at+1])
	if !ok || n < 1 || n > int64(len(rest)) {
		return nil, nil, false
	}
	return rest[:n], slices.Concat(args[:at], rest[n:]), true
}

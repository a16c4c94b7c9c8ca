package translate

import (
	"slices"

	"github.com/rondokv/rondo/resp"
)

// moveLua takes the two ends, count or exactly, the number of elements, and obo or bulk.
// It pops all elements before it pushes any, which matters if both keys are the same. That list keeps its TTL even if it was empty in between.
const moveLua = `
local n, length = tonumber(ARGV[4]), redis.call('LLEN', KEYS[1])
if length == 0 or ARGV[3] == 'exactly' and length < n then return 0 end
local expiry = redis.call('PEXPIRETIME', KEYS[2])
local moved = redis.call(ARGV[1] == 'left' and 'LPOP' or 'RPOP', KEYS[1], math.min(n, length))
local reversed = ARGV[5] == 'bulk' and ARGV[1] == ARGV[2]
for i = 1, #moved do
  redis.call(ARGV[2] == 'left' and 'LPUSH' or 'RPUSH', KEYS[2], moved[reversed and #moved + 1 - i or i])
end
if KEYS[1] == KEYS[2] and expiry > 0 then redis.call('PEXPIREAT', KEYS[2], expiry) end
return 0`

// moveElements rewrites the LMOVEM of Redis 8.10: https://redis.io/commands/lmovem
func moveElements(args [][]byte) (out [][]byte, lost string, err error) {
	if len(args) == 5 {
		args = slices.Concat(args, words("count", "1", "obo"))
	}
	if len(args) != 8 {
		return nil, "", errArguments
	}
	n, _ := resp.ParseInt(args[6])
	ends := isAny(args[3], "left", "right") && isAny(args[4], "left", "right")
	if !ends || !isAny(args[5], "count", "exactly") || n < 1 || !isAny(args[7], "obo", "bulk") {
		return nil, "", errArguments
	}
	out = append(words("EVAL", moveLua, "2"), args[1:3]...)
	for _, arg := range args[3:] {
		out = append(out, []byte(resp.Lower(arg)))
	}
	return out, "", nil
}

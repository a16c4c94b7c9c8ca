package translate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
)

// ErrUnknown says that Rondo has no such command.
var ErrUnknown = errors.New("no such command in Rondo; it belongs to a module, or to a data type that Rondo lacks")

// ErrFilter says that the command changes a Bloom filter of the source. Rondo cannot load the earlier bits of that filter. The command
// alone would create a filter that reports the earlier items as absent.
var ErrFilter = errors.New("a Bloom filter of Redis cannot be imported; add --skip-unsupported to leave such keys out, and to list them")

// ChangesFilter reports whether Command returns ErrFilter. The key is the first argument.
func ChangesFilter(args [][]byte) bool {
	const family = "bf."
	return len(args) > 1 && len(args[0]) > len(family) && resp.EqualFold(args[0][:len(family)], family)
}

// ErrNotAWrite says that Redis never propagates the command. It could block the connection, or change the server instead of its data.
var ErrNotAWrite = errors.New("not a command that Redis writes to an AOF")

// Command returns the command that has the effect of args on Rondo; nil if there is nothing to send. It does not change args.
// If a part of the effect is lost, lost is a sentence that says so. There are only a few such sentences.
//
// SELECT, MULTI and EXEC are returned as they are.
func Command(args [][]byte) (out [][]byte, lost string, err error) {
	name := resp.Lower(args[0])
	if rewrite := streamRewrite(name); rewrite != nil {
		return rewrite(args)
	}
	if name == "lmovem" {
		return moveElements(args)
	}
	c := lookup(args)
	switch {
	case ChangesFilter(args):
		return nil, "", ErrFilter
	case c == nil:
		return nil, "", ErrUnknown
	case !propagated(c):
		return nil, "", ErrNotAWrite
	case !c.ArityOK(len(args)):
		return nil, "", errArguments
	case len(args) > 4 && setsDocument(c):
		return withoutDocumentOptions(args)
	case c.Name == "function|load" && len(args) == 3:
		return slices.Insert(slices.Clone(args), 2, []byte("REPLACE")), "", nil // FLUSHALL keeps libraries, so the target may have this one
	}
	return args, "", nil
}

var errArguments = errors.New("the arguments of the command are not valid")

// lookup returns the subcommand if there is one, and nil for an unknown command.
func lookup(args [][]byte) *resp.Command {
	c := resp.Lookup(resp.Lower(args[0]))
	if c != nil && len(args) > 1 && len(c.Subcommands) > 0 {
		return resp.Lookup(c.Name + "|" + resp.Lower(args[1]))
	}
	return c
}

func propagated(c *resp.Command) bool {
	switch c.Name {
	case "select", "multi", "exec", "ping", "publish", "spublish", "pfcount", "eval", "evalsha", "fcall", "script|load", "script|flush":
		return true
	case "migrate":
		return false
	}
	return c.Is(resp.Write) && !c.Is(resp.Blocking)
}

// Keys returns the keys that a command only reads, and the keys that it may write. It returns nothing if Command fails.
func Keys(args [][]byte) (read, written []string) {
	args, _, err := Command(args)
	if err != nil || args == nil {
		return nil, nil
	}
	c := lookup(args)
	refs, _ := c.KeyRefs(args)
	for _, ref := range refs {
		if ref.Flags&resp.KeyRO != 0 {
			read = append(read, string(args[ref.Pos]))
		} else {
			written = append(written, string(args[ref.Pos]))
		}
	}
	return read, written
}

// Describe names a command and its first key, for a message.
func Describe(args [][]byte) string {
	name, key := fmt.Sprintf("%.40q", args[0]), 1
	name = name[1 : len(name)-1]
	if c := lookup(args); c != nil {
		if strings.Contains(c.Name, "|") && len(args) > 1 {
			name += " " + string(args[1])
		}
		key = len(args)
		if c.ArityOK(len(args)) {
			if refs, _ := c.KeyRefs(args); len(refs) > 0 {
				key = refs[0].Pos
			}
		}
	}
	if key >= len(args) {
		return name
	}
	return fmt.Sprintf("%s of key %.200q", name, args[key])
}

// words makes arguments of texts.
func words(texts ...string) [][]byte {
	args := make([][]byte, len(texts))
	for i, text := range texts {
		args[i] = []byte(text)
	}
	return args
}

// isAny reports whether arg is one of the lower-case words, in any case.
func isAny(arg []byte, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return resp.EqualFold(arg, word) })
}

// eval returns the command that runs a script on one key.
func eval(script string, key []byte, args ...[][]byte) [][]byte {
	return append(append(words("EVAL", script, "1"), key), slices.Concat(args...)...)
}

func setsDocument(c *resp.Command) bool { return c.Name == "json.set" }

// withoutDocumentOptions rewrites a JSON.SET. It drops a FORMAT that means JSON text. It applies FPHA to the value, with all digits, so
// that the numbers equal those of a snapshot.
func withoutDocumentOptions(args [][]byte) (out [][]byte, lost string, err error) {
	out = slices.Clone(args[:4])
	for i := 4; i < len(args); i++ {
		switch hasValue := i+1 < len(args); {
		case hasValue && isAny(args[i], "format") && isAny(args[i+1], "json", "string"):
			i++
		case hasValue && isAny(args[i], "fpha"):
			i++
			out[3], err = rounded(args[3], jsonvalue.PrecisionOf(string(args[i])))
			if err != nil {
				return nil, "", err
			}
		default:
			out = append(out, args[i])
		}
	}
	return out, "", nil
}

func rounded(text []byte, p *jsonvalue.Precision) ([]byte, error) {
	if p == nil {
		return nil, errArguments
	}
	v, err := jsonvalue.Parse(text)
	if err == nil {
		err = p.Round(&v)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errArguments, err)
	}
	return v.Append(nil), nil
}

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

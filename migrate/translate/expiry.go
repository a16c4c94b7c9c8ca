package translate

import (
	"math"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// ShiftWidth is the length of the range of shifted times: 139 years, in ms.
const ShiftWidth = 1 << 42

// Shift keeps keys and hash fields from expiring while old commands are replayed.
//
// Redis expires nothing while it loads an AOF. So after "SET k v PXAT past", "APPEND k x" and "PERSIST k" the key is whole, but a
// server that runs these commands later deletes k first. Shift moves every expiry that is past or near into a range far in the future.
// Afterwards the caller moves the times in that range back, which deletes what has expired.
//
//	0 ───── now ── Near ─────────────────── Far ───── Far+Near ── Far+ShiftWidth
//	└── is moved ───┘                        └── to here ──┘
//
// All times are in ms since the Unix epoch. No real expiry may lie in the far range.
type Shift struct {
	Near int64 // the latest time that is moved; below ShiftWidth
	Far  int64
}

// Away returns the time that stands for an expiry during the replay.
func (s Shift) Away(ms int64) int64 {
	if ms > s.Near {
		return ms
	}
	return s.Far + max(ms, 1)
}

// Back undoes Away. It reports whether the time is in the far range.
func (s Shift) Back(ms int64) (int64, bool) {
	if ms < s.Far || ms >= s.Far+ShiftWidth {
		return ms, false
	}
	return ms - s.Far, true
}

// compareLua sets an expiry under the condition GT or LT, by the times that the shifted times stand for.
// It takes the start and end of the far range, the condition, 1 or 0 for XX, the new time, and the fields if any.
const compareLua = `
local function real(t) return t >= tonumber(ARGV[1]) and t < tonumber(ARGV[2]) and t - ARGV[1] or t end
local new = real(tonumber(ARGV[5]))
local function holds(old)
  if old < 0 then return old == -1 and ARGV[3] == 'lt' and ARGV[4] == '0' end
  if ARGV[3] == 'gt' then return new > real(old) end
  return new < real(old)
end
if #ARGV == 5 and holds(redis.call('PEXPIRETIME', KEYS[1])) then redis.call('PEXPIREAT', KEYS[1], ARGV[5]) end
for i = 6, #ARGV do
  if holds(redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', 1, ARGV[i])[1]) then redis.call('HPEXPIREAT', KEYS[1], ARGV[5], 'FIELDS', 1, ARGV[i]) end
end
return 0`

// Conditional rewrites a result of MapExpiries that has the condition GT or LT, since the server would compare shifted times with
// real ones. It returns any other command as it is.
func (s Shift) Conditional(args [][]byte) [][]byte {
	if len(args) < 4 || !isAny(args[0], "pexpireat", "hpexpireat") {
		return args
	}
	var fields [][]byte
	condition, xx := "", "0"
	for i := 3; i < len(args); i++ {
		switch n := counted(args, i+1, 1); {
		case isAny(args[i], "gt", "lt"):
			condition = resp.Lower(args[i])
		case isAny(args[i], "xx"):
			xx = "1"
		case isAny(args[i], "fields") && n > 0:
			fields = args[i+2 : i+2+n]
			i += 1 + n
		default:
			return args
		}
	}
	if condition == "" {
		return args
	}
	return eval(compareLua, args[1], words(strconv.FormatInt(s.Far, 10), strconv.FormatInt(s.Far+ShiftWidth, 10), condition, xx), args[2:3], fields)
}

// MapExpiries returns the command with each of its expiries replaced by f of it, as an absolute time in ms. A relative time counts
// from now. It does not change args. A time that is not valid stays, for the server to refuse.
func MapExpiries(args [][]byte, now int64, f func(ms int64) int64) [][]byte {
	if len(args) < 3 {
		return args
	}
	m := mapper{now: now, f: f}
	switch name := resp.Lower(args[0]); name {
	case "set":
		return m.option(args, 3, 0)
	case "getex", "increx":
		return m.option(args, 2, 0)
	case "hgetex":
		return m.option(args, 2, 1)
	case "hsetex":
		return m.option(args, 2, 2)
	case "msetex":
		return m.option(args, 2+counted(args, 1, 2), 0)
	case "setex", "psetex":
		if len(args) == 4 {
			return m.option(append(words("SET"), args[1], args[3], []byte(unitOf(name)), args[2]), 3, 0)
		}
	case "expire", "pexpire", "expireat", "pexpireat":
		return m.expire(args, "PEXPIREAT", unitOf(name))
	case "hexpire", "hpexpire", "hexpireat", "hpexpireat":
		return m.expire(args, "HPEXPIREAT", unitOf(name[1:]))
	case "restore", "restore-asking":
		return m.restore(args)
	}
	return args
}

// unitOf returns the option of SET that gives a time as the command does.
func unitOf(command string) string {
	unit := "ex"
	if command[0] == 'p' {
		unit = "px"
	}
	if command[len(command)-2:] == "at" {
		unit += "at"
	}
	return unit
}

// counted returns how many arguments the count at args[i] announces, at width arguments each; 0 if they are not there.
func counted(args [][]byte, i, width int) int {
	if i >= len(args) {
		return 0
	}
	n, ok := resp.ParseInt(args[i])
	if !ok || n < 0 || n > int64(len(args)) || int(n)*width > len(args)-i-1 {
		return 0
	}
	return int(n) * width
}

type mapper struct {
	now int64
	f   func(ms int64) int64
}

// time maps a time whose unit is ex, px, exat or pxat.
func (m mapper) time(text []byte, unit string) ([]byte, bool) {
	const most = math.MaxInt64 / 2
	t, ok := resp.ParseInt(text)
	if unit[0] == 'e' {
		ok, t = ok && t < most/1000 && t > -most/1000, t*1000
	}
	if len(unit) == 2 {
		ok, t = ok && t < most, t+m.now
	}
	if !ok {
		return nil, false
	}
	return resp.AppendInt(nil, m.f(t)), true
}

// option maps the option EX, PX, EXAT or PXAT among args[from:]. Each field after FIELDS has fieldWidth arguments.
func (m mapper) option(args [][]byte, from, fieldWidth int) [][]byte {
	for i := from; i+1 < len(args); i++ {
		switch {
		case isAny(args[i], "pxat", "px", "exat", "ex"):
			if t, ok := m.time(args[i+1], resp.Lower(args[i])); ok {
				args = slices.Clone(args)
				args[i], args[i+1] = []byte("PXAT"), t
			}
			return args
		case isAny(args[i], "ifeq", "ifne", "ifdeq", "ifdne"):
			i++
		case isAny(args[i], "fields"):
			i += 1 + counted(args, i+1, fieldWidth)
		}
	}
	return args
}

func (m mapper) expire(args [][]byte, name, unit string) [][]byte {
	if t, ok := m.time(args[2], unit); ok {
		args = slices.Clone(args)
		args[0], args[2] = []byte(name), t
	}
	return args
}

// maxHashBytes limits the hash in the payload of a RESTORE, once it is decoded. It is the most that Rondo can accept.
const maxHashBytes = 512 << 20

func (m mapper) restore(args [][]byte) [][]byte {
	if len(args) < 4 {
		return args
	}
	args = slices.Clone(args)
	if string(args[2]) != "0" {
		absolute := slices.ContainsFunc(args[4:], func(arg []byte) bool { return isAny(arg, "absttl") })
		unit := "px"
		if absolute {
			unit = "pxat"
		}
		if t, ok := m.time(args[2], unit); ok {
			if args[2] = t; !absolute {
				args = append(args, []byte("ABSTTL"))
			}
		}
	}
	// Only the payload types 22 to 25 are hashes whose fields expire.
	if payload := args[3]; len(payload) > 0 && payload[0] >= 22 && payload[0] <= 25 {
		if v, err := rdb.Decode(payload, maxHashBytes); err == nil {
			for i := range v.Elements {
				if e := &v.Elements[i]; e.ExpireAt != 0 {
					e.ExpireAt = m.f(e.ExpireAt)
				}
			}
			args[3] = v.AppendPayload(nil)
		}
	}
	return args
}

package translate

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp/rdb"
)

func split(line string) [][]byte { return bytes.Fields([]byte(line)) }

// show names a script instead of printing it. The black-box tests of the replay run the scripts.
func show(args [][]byte) string {
	scripts := strings.NewReplacer(deleteLua, "delete", trimLua, "trim", compareLua, "compare", moveLua, "move")
	return scripts.Replace(string(bytes.Join(args, []byte(" "))))
}

func TestCommand(t *testing.T) {
	for _, c := range []struct{ in, out, lost string }{
		{"SET k v", "SET k v", ""},
		{"XGROUP SETID k g 0", "XGROUP SETID k g 0", ""},
		{"FUNCTION FLUSH", "FUNCTION FLUSH", ""},
		{"XADD k MINID = 5 LIMIT 10 6-0 limit 1", "XADD k MINID = 5 6-0 limit 1", ""},
		{"xtrim k maxlen ~ 5 limit 10", "xtrim k maxlen ~ 5 limit 10", ""},
		{"XADD k NOMKSTREAM KEEPREF IDMP p i MAXLEN 2 1-1 a b", "XADD k NOMKSTREAM MAXLEN 2 1-1 a b", lostProducers},
		{"XADD k ACKED 1-1 a b", "XADD k 1-1 a b", ""},
		{"XADD k ACKED MAXLEN = 2 1-1 a b", "EVAL trim 1 k acked maxlen 2 1-1 a b", ""},
		{"XDELEX k IDS 2 1-1 2-2 KEEPREF", "XDEL k 1-1 2-2", ""},
		{"XACKDEL k ids DELREF IDS 1 1-1", "EVAL delete 1 k delref 1 ids 1-1", ""},
		{"XNACK k g FAIL IDS 1 4-0 RETRYCOUNT 3 FORCE", "XNACK k g FAIL IDS 1 4-0 RETRYCOUNT 3 FORCE", ""},
		{"XCFGSET k IDMP-DURATION 1", "", lostProducers},
		{"JSON.SET k $ [1,0.1] FPHA FP16 NX", "JSON.SET k $ [1.0,0.0999755859375] NX", ""},
		{"JSON.SET k $ [1] XX FORMAT JSON", "JSON.SET k $ [1] XX", ""},
		{"JSON.SET k $ x FORMAT BSON", "JSON.SET k $ x FORMAT BSON", ""},
		{"LMOVEM a b LEFT right", "EVAL move 2 a b left right count 1 obo", ""},
		{"LMOVEM a b RIGHT LEFT EXACTLY 3 BULK", "EVAL move 2 a b right left exactly 3 bulk", ""},
		{"FUNCTION LOAD code", "FUNCTION LOAD REPLACE code", ""},
	} {
		in := split(c.in)
		if out, lost, err := Command(in); show(out) != c.out || lost != c.lost || err != nil || show(in) != c.in {
			t.Errorf("%s: %q, %q, %v", c.in, show(out), lost, err)
		}
	}
	for in, want := range map[string]error{
		"TS.ADD k 1 1": ErrUnknown, "BF.ADD k x": ErrFilter,
		"SHUTDOWN": ErrNotAWrite, "SCRIPT KILL": ErrNotAWrite, "BLPOP k 0": ErrNotAWrite, "CONFIG SET a b": ErrNotAWrite, "MIGRATE h 1 k 0 0": ErrNotAWrite,
		"JSON.SET k $ [1] FPHA FP8": errArguments, "JSON.SET k $ [1e9] FPHA FP16": errArguments,
		"LMOVEM a b LEFT": errArguments, "LMOVEM a b LEFT UP": errArguments, "LMOVEM a b LEFT LEFT COUNT x OBO": errArguments,
		"SET k": errArguments, "XDELEX k IDS 2 1-1": errArguments, "XNACK": errArguments, "XACKDEL": errArguments,
	} {
		if _, _, err := Command(split(in)); !errors.Is(err, want) {
			t.Errorf("%s: %v", in, err)
		}
	}
}

func TestDescribe(t *testing.T) {
	for in, want := range map[string]string{
		"JSON.SET k $ 1": `JSON.SET of key "k"`, "XGROUP CREATE k g 0": `XGROUP CREATE of key "k"`, "EVAL x 1 k": `EVAL of key "k"`, "SWAPDB 0 1": "SWAPDB", "SET": "SET",
	} {
		if got := Describe(split(in)); got != want {
			t.Errorf("%s: %s", in, got)
		}
	}
}

func TestShift(t *testing.T) {
	s := Shift{Near: 9000, Far: 1_000_000}
	for in, want := range map[string]string{
		"SET k ex PXAT 5":                      "SET k ex PXAT 1000005",
		"SET k v IFEQ ex ex 2":                 "SET k v IFEQ ex PXAT 1002100",
		"SET k v EXAT 10":                      "SET k v PXAT 10000",
		"SET k v EX 9223372036854775807":       "SET k v EX 9223372036854775807",
		"PSETEX k 5 v":                         "SET k v PXAT 1000105",
		"SETEX k 5 v":                          "SET k v PXAT 1005100",
		"MSETEX 2 px 1 ex 2 NX PXAT 3":         "MSETEX 2 px 1 ex 2 NX PXAT 1000003",
		"HSETEX k FIELDS 1 px 1 PXAT 3":        "HSETEX k FIELDS 1 px 1 PXAT 1000003",
		"HGETEX k FIELDS 2 px 1":               "HGETEX k FIELDS 2 px 1",
		"GETEX k px 1":                         "GETEX k PXAT 1000101",
		"EXPIREAT k -1":                        "PEXPIREAT k 1000001",
		"HEXPIRE k 1 NX FIELDS 1 gt":           "HPEXPIREAT k 1001100 NX FIELDS 1 gt",
		"HPEXPIREAT k 1 FIELDS 2 a b GT":       "EVAL compare 1 k 1000000 4398047511104 gt 0 1000001 a b",
		"PEXPIREAT k 10000 XX LT":              "EVAL compare 1 k 1000000 4398047511104 lt 1 10000",
		"RESTORE k 0 payload":                  "RESTORE k 0 payload",
		"RESTORE k 7 payload REPLACE":          "RESTORE k 1000107 payload REPLACE ABSTTL",
		"RESTORE-ASKING k 7 payload absttl":    "RESTORE-ASKING k 1000007 payload absttl",
		"MSETEX 9223372036854775807 a b PX no": "MSETEX 9223372036854775807 a b PX no",
	} {
		args := split(in)
		if got := show(s.Conditional(MapExpiries(args, 100, s.Away))); got != want || show(args) != in {
			t.Errorf("%s: %s; want %s", in, got, want)
		}
	}
	if ms, moved := s.Back(s.Away(77)); ms != 77 || !moved {
		t.Errorf("back: %d, %v", ms, moved)
	}
}

func TestShiftInsideAPayload(t *testing.T) {
	hash := rdb.Value{Type: rdb.TypeHash, Elements: []rdb.Element{{Name: []byte("a"), ExpireAt: 5}, {Name: []byte("b")}}}
	args := MapExpiries(append(split("RESTORE k 0"), hash.AppendPayload(nil)), 0, Shift{Near: 9, Far: 100}.Away)
	if v, err := rdb.Decode(args[3], 1<<20); err != nil || v.Elements[0].ExpireAt != 105 || v.Elements[1].ExpireAt != 0 {
		t.Fatalf("%+v, %v", v, err)
	}
}

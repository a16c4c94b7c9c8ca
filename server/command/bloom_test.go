package command_test

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/command"
)

func TestFilterReplies(t *testing.T) {
	tell(t, `
		BF.EXISTS f a -> :0
		BF.MEXISTS f a b -> *2 :0 :0
		BF.CARD f -> :0
		BF.INFO f -> -ERR not found
		BF.SCANDUMP f 0 -> -ERR not found
		BF.INSERT f NOCREATE ITEMS a -> -ERR not found
		BF.ADD f a -> :1
		BF.ADD f a -> :0
		BF.MADD f a b b _ -> *4 :0 :1 :0 :1
		BF.INSERT f CAPACITY 7 NOCREATE ITEMS items -> *1 :1
		BF.MEXISTS f b c items -> *3 :1 :0 :1
		BF.INFO f -> *10 +Capacity :100 +Size :256 +Number of filters :1 +Number of items inserted :4 +Expansion rate :2
		BF.INFO f other -> -Invalid information value
		BF.INFO f size items -> -ERR wrong number of arguments for 'bf.info' command
		BF.DEBUG f -> *2 $6 size:4 $74 bytes:256 bits:2048 hashes:8 hashwidth:128 capacity:100 size:4 ratio:0.005
		BF.RESERVE f 0.1 10 -> -ERR item exists
		TYPE f -> +MBbloom--
		OBJECT ENCODING f -> $3 raw

		BF.RESERVE g 0.001 1 EXPANSION 3 -> +OK
		PEXPIRE g 100 -> :1
		BF.MADD g a b c d e a -> *6 :1 :1 :1 :1 :1 :0
		BF.INFO g filters -> *1 :3
		BF.INFO g CAPACITY -> *1 :13
		PTTL g -> :100
		wait 101
		BF.INSERT g ERROR 0.001 CAPACITY 1 EXPANSION 3 ITEMS z b -> *2 :1 :1
		BF.MEXISTS g a b c z -> *4 :0 :1 :0 :1
		BF.CARD g -> :2
		PTTL g -> :-1

		BF.INSERT h NONSCALING CAPACITY 2 ITEMS a a b c a -> *4 :1 :0 :1 -ERR non scaling filter is full
		BF.ADD h c -> -ERR non scaling filter is full
		BF.ADD h b -> :0
		BF.INFO h EXPANSION -> *1 $-1
		BF.RESERVE huge 1e-20 1073741824 EXPANSION 0 -> +OK
		BF.MADD huge a a -> *2 :1 :0
	`)
}

func TestFilterArguments(t *testing.T) {
	tell(t, `
		BF.RESERVE f x 1 -> -ERR bad error rate
		BF.RESERVE f nan 1 -> -ERR bad error rate
		BF.RESERVE f 1 1 -> -ERR error rate must be in the range (0.000000, 1.000000)
		BF.RESERVE f 1e-21 1 -> -ERR error rate must be at least 1e-20
		BF.RESERVE f 0.1 x -> -ERR bad capacity
		BF.RESERVE f 0.1 1073741825 -> -ERR capacity must be in the range [1, 1073741824]
		BF.RESERVE f 0.1 1 EXPANSION -> -ERR no expansion
		BF.RESERVE f 0.1 1 NONSCALING EXPANSION x -> -ERR bad expansion
		BF.RESERVE f 0.1 1 EXPANSION 32769 -> -ERR expansion must be in the range [0, 32768]
		BF.RESERVE f 0.1 1 EXPANSION 2 NONSCALING -> -Nonscaling filters cannot expand
		BF.RESERVE f 0.1 1 other -> -ERR syntax error
		BF.INSERT f CAPACITY 0 ITEMS a -> -Bad capacity
		BF.INSERT f ERROR 0 ITEMS a -> -Bad error rate
		BF.INSERT f EXPANSION -1 ITEMS a -> -Bad expansion
		BF.INSERT f other ITEMS a -> -Unknown argument received
		BF.INSERT f CAPACITY 5 -> -ERR wrong number of arguments for 'bf.insert' command
		BF.INSERT f NOCREATE ITEMS -> -ERR wrong number of arguments for 'bf.insert' command
		BF.SCANDUMP f x -> -ERR Second argument must be numeric
		BF.LOADCHUNK f 1 RONDOBF1cut -> -ERR received bad data
		EXISTS f -> :0
	`)
	if got := newStore(t).do("BF.LOADCHUNK", "f", "1", "\x01\x00\x00\x00"); !strings.Contains(got.Str, "RedisBloom") {
		t.Errorf("a foreign chunk: %s", show(got))
	}
}

func TestFilterEvents(t *testing.T) {
	s := newStore(t)
	for _, step := range []struct{ line, want string }{
		{"BF.RESERVE f 0.1 2 NONSCALING", "f new, f bf.reserve"}, {"BF.ADD f a", "f bf.add"}, {"BF.ADD f a", ""},
		{"BF.MADD f a b c", "f bf.add"}, {"BF.ADD f c", ""}, {"BF.INSERT g ITEMS a", "g new, g bf.add"},
	} {
		if got := s.eventsOf(step.line, command.EventModule|command.EventNew|command.EventGeneric); got != step.want {
			t.Errorf("%s has the events %q, want %q", step.line, got, step.want)
		}
	}
}

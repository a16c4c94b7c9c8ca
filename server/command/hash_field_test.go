package command_test

import (
	"os"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// fieldStories have the replies of Redis 8.8.
var fieldStories = map[string]string{
	"HEXPIRE": `
		HSET h a 1 b 2 c 3
		HEXPIRE h 100 FIELDS 2 a no -> *2 :1 :-2
		HEXPIRE no 100 FIELDS 1 a -> *1 :-2
		HEXPIRE h 200 NX FIELDS 2 a b -> *2 :0 :1
		HEXPIRE h 100 XX FIELDS 1 c -> *1 :0
		HEXPIRE h 150 GT FIELDS 3 a b c -> *3 :1 :0 :0
		HEXPIRE h 100 FIELDS 1 b lt -> *1 :1
		HTTL h FIELDS 4 a b c no -> *4 :150 :100 :-1 :-2
		OBJECT ENCODING h -> $10 listpackex
		HPEXPIREAT h 70368744177663 FIELDS 1 a -> *1 :1
		HPEXPIRETIME h FIELDS 1 a -> *1 :70368744177663
		HEXPIREAT h 4102444800 FIELDS 1 a -> *1 :1
		HEXPIRETIME h FIELDS 1 a -> *1 :4102444800
		HPERSIST h FIELDS 4 a a c no -> *4 :1 :-1 :-1 :-2
		HPERSIST no FIELDS 1 a -> *1 :-2
		HTTL no FIELDS 2 a b -> *2 :-2 :-2
		HEXPIREAT h 1 FIELDS 2 a a -> *2 :2 :-2
		HPEXPIRE h 0 GT FIELDS 1 b -> *1 :0
		HPEXPIRE h 0 FIELDS 2 b c -> *2 :2 :2
		EXISTS h -> :0`,
	"what ends a TTL": `
		HSET h a 5
		HEXPIRE h 100 FIELDS 1 a -> *1 :1
		HINCRBY h a 5 -> :10
		HINCRBYFLOAT h a 0.5 -> $4 10.5
		HSETNX h a 1 -> :0
		HTTL h FIELDS 1 a -> *1 :100
		HSET h a 5 -> :0
		HTTL h FIELDS 1 a -> *1 :-1
		HEXPIRE h 100 FIELDS 1 a -> *1 :1
		HMSET h a 6 -> +OK
		HTTL h FIELDS 1 a -> *1 :-1`,
	"HGETDEL": `
		HSET h a 1 b 2
		HGETDEL h FIELDS 3 a a no -> *3 $1 1 $-1 $-1
		HGETDEL no FIELDS 1 a -> *1 $-1
		HGETDEL h FIELDS 1 b -> *1 $1 2
		EXISTS h -> :0`,
	"HGETEX": `
		HSET h a 1 b 2 c 3
		HGETEX h FIELDS 2 a no -> *2 $1 1 $-1
		HGETEX h EX 100 FIELDS 1 a -> *1 $1 1
		HTTL h FIELDS 1 a -> *1 :100
		HGETEX h FIELDS 1 a PERSIST -> *1 $1 1
		HTTL h FIELDS 1 a -> *1 :-1
		HGETEX h PXAT 1 FIELDS 3 a b a -> *3 $1 1 $1 2 $-1
		HGETALL h -> *2 $1 c $1 3
		HGETEX no EX 0 FIELDS 1 a -> *1 $-1`,
	"HSETEX": `
		HSETEX h EX 100 FIELDS 2 a 1 b 2 -> :1
		HSETEX h KEEPTTL FIELDS 2 a 5 c 6 -> :1
		HTTL h FIELDS 3 a b c -> *3 :100 :100 :-1
		HSETEX h FNX FIELDS 2 a 7 d 7 -> :0
		HSETEX h FXX FIELDS 2 a 7 d 7 -> :0
		HSETEX h FXX FIELDS 2 a 7 b 7 -> :1
		HSETEX h FIELDS 2 d 8 d 9 FNX -> :1
		HTTL h FIELDS 4 a b c d -> *4 :-1 :-1 :-1 :-1
		HMGET h a b c d -> *4 $1 7 $1 7 $1 6 $1 9
		HSETEX h PXAT 1 FIELDS 2 a 1 new 1 -> :1
		HKEYS h -> *3 $1 b $1 c $1 d
		HSETEX no FXX FIELDS 1 a 1 -> :0
		HSETEX no EX 0 FIELDS 1 a 1 -> :1
		EXISTS no -> :0`,
	"RENAME and COPY": `
		HSET h a 1 b 2
		HEXPIRE h 100 FIELDS 1 a -> *1 :1
		EXPIRE h 200 -> :1
		COPY h g -> :1
		HTTL g FIELDS 2 a b -> *2 :100 :-1
		RENAME h f -> +OK
		HTTL f FIELDS 2 a b -> *2 :100 :-1
		TTL f -> :200`,
	"arguments": `
		HSET h a 1
		SET s v
		HEXPIRE h x FIELDS 1 a -> -ERR value is not an integer or out of range
		HEXPIRE h -1 FOO FIELDS 1 a -> -ERR invalid expire time, must be >= 0
		HEXPIRE h 99999999999999 FOO FIELDS 1 a -> -ERR invalid expire time in 'hexpire' command
		HPEXPIREAT h 70368744177664 FIELDS 1 a -> -ERR invalid expire time in 'hpexpireat' command
		HEXPIRE h 100 FOO FIELDS 1 a -> -ERR unknown argument: FOO
		HEXPIRE h 100 NX XX FIELDS 1 a -> -ERR Multiple condition flags specified
		HEXPIRE h 100 FIELDS 0 a -> -ERR Parameter ` + "`numFields`" + ` should be greater than 0
		HEXPIRE h 100 FIELDS 2 a -> -ERR wrong number of arguments
		HEXPIRE h 100 NX NX FIELDS 1 -> -ERR FIELDS requires at least numfields and one field argument
		HEXPIRE h 100 NX NX NX NX -> -ERR missing FIELDS argument
		HEXPIRE h 100 FIELDS 1 a FIELDS 1 a -> -ERR FIELDS keyword specified multiple times
		HEXPIRE s x FIELDS 1 a -> -WRONGTYPE Operation against a key holding the wrong kind of value
		HTTL h FOO 1 a -> -ERR Mandatory argument FIELDS is missing or not at the right position
		HTTL h FIELDS 0 a -> -ERR Number of fields must be a positive integer
		HTTL h FIELDS 2 a -> -ERR The ` + "`numfields`" + ` parameter must match the number of arguments
		HTTL s FOO 1 a -> -WRONGTYPE Operation against a key holding the wrong kind of value
		HGETEX h EX 1 PERSIST FIELDS 1 a -> -ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified
		HGETEX h FIELDS 1 a EX -> -ERR missing expire time
		HGETEX h FIELDS 0 a -> -ERR invalid number of fields
		HSETEX h EX 1 KEEPTTL FIELDS 1 a 1 -> -ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified
		HSETEX h FNX FXX FIELDS 1 a 1 -> -ERR Only one of FXX or FNX arguments can be specified
		HSETEX s FOO FIELDS 1 a 1 -> -ERR unknown argument: FOO
		HSETEX s FIELDS 1 a 1 -> -WRONGTYPE Operation against a key holding the wrong kind of value`,
}

func TestFields(t *testing.T) {
	for name, story := range fieldStories {
		t.Run(name, func(t *testing.T) { compare(t, story, newStore(t).do) })
	}
	path := os.Getenv("REDIS_8")
	if path == "" {
		return
	}
	r := startRedisOf(t, path)
	for name, story := range fieldStories {
		r.do("FLUSHALL")
		t.Run("redis "+name, func(t *testing.T) { r.compare(t, story) })
	}
}

// Nothing shows a field that has expired, and a key goes with the last one that lives.
func TestExpiredFields(t *testing.T) {
	tell(t, `
		HSET h a 1 b 2 c 3
		HPEXPIRE h 50 FIELDS 1 a -> *1 :1
		HPEXPIRE h 100 FIELDS 1 b -> *1 :1
		HLEN h -> :3
		wait 60
		HLEN h -> :2
		HGET h a -> $-1
		HEXISTS h a -> :0
		HSTRLEN h a -> :0
		HTTL h FIELDS 1 a -> *1 :-2
		HGETALL h -> *4 $1 b $1 2 $1 c $1 3
		HKEYS h -> *2 $1 b $1 c
		HVALS h -> *2 $1 2 $1 3
		HSCAN h 0 -> *2 $1 0 *4 $1 b $1 2 $1 c $1 3
		HRANDFIELD h 5 -> *2 $1 b $1 c
		HDEL h a -> :0
		HINCRBY h a 7 -> :7
		HTTL h FIELDS 1 a -> *1 :-1
		HDEL h a c -> :2
		EXISTS h -> :1
		wait 60
		EXISTS h -> :0
		TYPE h -> +none
		HLEN h -> :0
		RENAME h g -> -ERR no such key
		COPY h g -> :0
		SET h v -> +OK
		GET h -> $1 v
		DEL h -> :1
		HSET h a 1 -> :1
		EXPIRE h 100 -> :1
		HPEXPIRE h 50 FIELDS 1 a -> *1 :1
		wait 60
		HSET h a 1 -> :1
		TTL h -> :-1`)
}

// A field that expires changes its key for those who watch it, and nothing else does.
func TestWatchExpiringFields(t *testing.T) {
	for between, want := range map[string]string{"": "*1 :1", "wait": "*-1"} {
		s := tell(t, `
			HSET h a 1 b 2 c 3
			HPEXPIRE h 50 FIELDS 1 a
			HPEXPIRE h 5000 FIELDS 1 b
			HSET h d 4`)
		w := command.NewWatch([]object.KeyRef{ref("h")})
		watched, _ := w.Versions(s.run(w))
		if between == "wait" {
			s.forwardTime(60)
		}
		if got := show(s.run(command.NewMulti(s.queueText("EXISTS h"), watched))); got != want {
			t.Errorf("%q: %s", between, got)
		}
	}
}

package bench

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/bench/load"
)

func TestRequests(t *testing.T) {
	o := DefaultCompareOptions().Options
	o.ValueSize = 3
	o.Keys = 2
	pool := []byte(strings.Repeat("v", load.PoolBytes+8))
	for c, want := range map[Command]string{
		Ping: "*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPING\r\n",
		Get: "*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000000\r\n*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000001\r\n" +
			"*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000000\r\n",
		Set: "*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000000\r\n$3\r\nvvv\r\n*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000001\r\n$3\r\nvvv\r\n" +
			"*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000000\r\n$3\r\nvvv\r\n",
	} {
		r := newRequests(c, o, pool)
		r.ordered = true
		var got []byte
		for range 3 {
			got = r.append(got)
		}
		if string(got) != want {
			t.Errorf("%s: %q, want %q", c, got, want)
		}
	}
}

func TestRequestsOnElements(t *testing.T) {
	o := DefaultCompareOptions().Options
	o.ValueSize, o.Keys = 15, 10 // so there is one hash and one set
	pool := []byte(strings.Repeat("v", load.PoolBytes+8))
	for c, want := range map[Command]string{
		HSet:              `^HSET hash:key:0{12} element:0{11}\d vvv $`,
		HGet:              `^HGET hash:key:0{12} element:0{11}\d $`,
		HGetAll:           `^HGETALL hash:key:0{12} $`,
		SAdd:              `^SADD set:key:0{12} element:0{5}\d{7} $`,
		SIsMember:         `^SISMEMBER set:key:0{12} element:0{11}\d $`,
		SPop:              `^SPOP pop:key:0{12} $`,
		LPush:             `^LPUSH list:key:0{12} vvv $`,
		RPop:              `^RPOP queue:key:0{12} $`,
		ZAdd:              `^ZADD zset:key:0{12} 0{6}\d{6} element:0{11}\d $`,
		ZPopMin:           `^ZPOPMIN zpop:key:0{12} $`,
		LRange100:         `^LRANGE range:key:0{12} 0 99 $`,
		LRange600:         `^LRANGE range:key:0{12} 0 599 $`,
		"load lpush":      `^RPUSH list:key:0{12} (vvv ){10}$`,
		"load lrange_100": `^RPUSH range:key:0{12} (vvv ){600}$`,
		"load hset":       `^HSET hash:key:0{12} (element:0{11}\d vvv ){10}$`,
		"load sadd":       `^SADD set:key:0{12} (element:0{11}\d ){10}$`,
	} {
		name, loads := strings.CutPrefix(string(c), "load ")
		r := newRequests(Command(name), o, pool)
		if loads {
			r.compile(r.space.load)
		}
		raw := r.append(nil)
		args, err := readCommand(bufio.NewReader(bytes.NewReader(raw)))
		if err != nil {
			t.Fatalf("%s: %v in %q", c, err, raw)
		}
		if got := strings.Join(args, " ") + " "; !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: %q, want %s", c, got, want)
		}
	}
}

var replies = []struct {
	in   string
	n    int
	kind replyKind
}{
	{"+OK\r\n", 5, replyValue},
	{"+OK\r\n+OK\r\n", 5, replyValue},
	{":12\r\n", 5, replyValue},
	{"-ERR no\r\n", 9, replyError},
	{"$-1\r\n", 5, replyNil},
	{"_\r\n", 3, replyNil},
	{"$0\r\n\r\n", 6, replyValue},
	{"$3\r\na\r\n\r\n:1\r\n", 9, replyValue}, // line ends inside the string
	{"$10\r\n0123456789\r\n", 17, replyValue},
	{"", 0, replyPartial},
	{"+", 0, replyPartial},
	{"$3\r\nabc\r", 0, replyPartial},
	{"*2\r\n$1\r\na\r\n:1\r\n:2\r\n", 15, replyValue},
	{"*0\r\n", 4, replyNil}, // a hash that is not there
	{"*1\r\n", 0, replyPartial},
	{"*1\r\n*1\r\n:1\r\n", 0, replyBroken},
	{"*-1\r\n", 0, replyBroken},
	{"HTTP/1.1 200 OK\r\n", 0, replyBroken},
	{"+OK\n", 0, replyBroken},
	{"$1x\r\n", 0, replyBroken},
	{"$99999999999999999999\r\n", 0, replyBroken},
}

func TestScanReply(t *testing.T) {
	for _, c := range replies {
		if n, kind := scanReply([]byte(c.in)); n != c.n || kind != c.kind {
			t.Errorf("scanReply(%q) = %d, %v; want %d, %v", c.in, n, kind, c.n, c.kind)
		}
		// Every cut before the end of a whole reply is partial.
		for i := range c.n {
			if n, kind := scanReply([]byte(c.in[:i])); n != 0 || kind != replyPartial {
				t.Errorf("scanReply(%q) = %d, %v; want partial", c.in[:i], n, kind)
			}
		}
	}
}

func FuzzScanReply(f *testing.F) {
	for _, c := range replies {
		f.Add([]byte(c.in))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		n, kind := scanReply(b)
		whole := kind == replyValue || kind == replyNil || kind == replyError
		if n < 0 || n > len(b) || whole != (n > 0) {
			t.Errorf("scanReply(%q) = %d, %v", b, n, kind)
		}
	})
}

// readCommand reads one array of bulk strings.
func readCommand(in *bufio.Reader) ([]string, error) {
	var n int
	if _, err := fmt.Fscanf(in, "*%d\r\n", &n); err != nil {
		return nil, err
	}
	args := make([]string, n)
	for i := range args {
		if _, err := fmt.Fscanf(in, "$%d\r\n", &n); err != nil {
			return nil, err
		}
		arg := make([]byte, n+len("\r\n"))
		if _, err := io.ReadFull(in, arg); err != nil {
			return nil, err
		}
		args[i] = string(arg[:n])
	}
	return args, nil
}

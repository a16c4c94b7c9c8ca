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

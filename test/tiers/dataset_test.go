//go:build blackbox

package tiers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// dataset is a set of string keys whose values can be computed again, and cannot be compressed.
type dataset struct {
	prefix     string
	keys       int
	valueBytes int
	version    int // each version has other values
	fields     int // load splits each expiring value into a hash with so many fields; 0: it writes strings

	expires time.Time     // when the first key expires; zero: no key does
	spread  time.Duration // how much later the last key expires
}

func (d dataset) key(i int) string { return d.prefix + ":" + strconv.Itoa(i) }

func (d dataset) bytes() int64 { return int64(d.keys) * int64(d.valueBytes) }

func (d dataset) value(i int) string {
	random := rand.NewPCG(uint64(i), uint64(d.version))
	value := append(make([]byte, 0, d.valueBytes+8), d.prefix...)
	for len(value) < d.valueBytes {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	return string(value[:d.valueBytes])
}

// reply is the right reply to a GET of key i.
func (d dataset) reply(i int) string {
	return "$" + strconv.Itoa(d.valueBytes) + "\r\n" + d.value(i) + "\r\n"
}

func (d dataset) appendSet(dst []byte, i int) []byte {
	if d.expires.IsZero() {
		return harness.AppendCommand(dst, "SET", d.key(i), d.value(i))
	}
	at := d.expires.Add(d.spread / time.Duration(d.keys) * time.Duration(i))
	ms := strconv.FormatInt(at.UnixMilli(), 10)
	if d.fields == 0 {
		return harness.AppendCommand(dst, "SET", d.key(i), d.value(i), "PXAT", ms)
	}
	args, value := []string{"EVAL", hashScript, "1", d.key(i), ms}, d.value(i)
	for f := range d.fields {
		args = append(args, "f"+strconv.Itoa(f), value[f*len(value)/d.fields:(f+1)*len(value)/d.fields])
	}
	return harness.AppendCommand(dst, args...)
}

const hashScript = `redis.call('HSET', KEYS[1], unpack(ARGV, 2)) redis.call('PEXPIREAT', KEYS[1], ARGV[1]) return {ok = 'OK'}`

// load writes all keys in pipelines. Keys are hashed, so their order is random to the store. addr is a forwarding port.
func (d dataset) load(t testing.TB, addr string) {
	t.Helper()
	c := harness.Dial(t, addr)
	c.Timeout = patience
	var batch []byte
	for sent, answered := 0, 0; sent < d.keys; batch = batch[:0] {
		for ; sent < d.keys && len(batch) < 256<<10; sent++ {
			batch = d.appendSet(batch, sent)
		}
		must(t, c.Send(batch))
		for ; answered < sent; answered++ {
			if got, err := c.Receive(); string(got) != "+OK\r\n" {
				t.Fatalf("SET %s = %q, %v", d.key(answered), got, err)
			}
		}
	}
}

// check reads all keys, and fails the test unless they are right.
func (d dataset) check(t testing.TB, addr string) {
	t.Helper()
	d.sample(t, addr, d.keys, 8)
}

// sample is like check, for count evenly spaced keys. Each connection has one GET in flight.
func (d dataset) sample(t testing.TB, addr string, count, connections int) {
	t.Helper()
	var next atomic.Int64
	var readers sync.WaitGroup
	errs := make([]error, connections)
	for r := range connections {
		c := harness.Dial(t, addr)
		c.Timeout = patience
		readers.Go(func() {
			for errs[r] == nil {
				n := int(next.Add(1)) - 1
				if n >= count {
					return
				}
				errs[r] = d.get(c, n*d.keys/count)
			}
			next.Store(int64(count))
		})
	}
	readers.Wait()
	must(t, errors.Join(errs...))
}

// get returns nil if key i has the right value.
func (d dataset) get(c *harness.Conn, i int) error {
	if err := c.Send(harness.AppendCommand(nil, "GET", d.key(i))); err != nil {
		return err
	}
	got, err := c.Receive()
	if err == nil && string(got) != d.reply(i) {
		return fmt.Errorf("GET %s = %.200q; want %.30q", d.key(i), got, d.reply(i))
	}
	return err
}

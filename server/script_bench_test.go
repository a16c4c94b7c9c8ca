package server

import (
	"bytes"
	"strconv"
	"testing"
)

// BenchmarkRateLimiter runs EVALSHA over 1,000 keys, 16 commands in a pipeline.
func BenchmarkRateLimiter(b *testing.B) {
	for _, c := range []struct{ name, source string }{
		{"counter", "local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 60) return n"},
		{"window", `redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, ARGV[1] - 10000)
			local n = redis.call('ZCARD', KEYS[1])
			redis.call('ZADD', KEYS[1], ARGV[1], ARGV[1]) redis.call('PEXPIRE', KEYS[1], 60000) return n`},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := newRig(b)
			client := r.dialForward()
			hash := client.do("SCRIPT", "LOAD", c.source).Str
			b.ReportAllocs()
			var batch bytes.Buffer
			for i := 1; b.Loop(); i++ {
				batch.Write(encode("EVALSHA", hash, "1", strconv.Itoa(i%1000), strconv.Itoa(i)))
				if i%16 != 0 {
					continue
				}
				client.send(batch.Bytes())
				batch.Reset()
				for range 16 {
					if v, err := client.read(); err != nil || v.IsError() {
						b.Fatal(show(v), err)
					}
				}
			}
		})
	}
}

package hotpath

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// BenchmarkHSet gives fields of small hashes other values: each hash is one row.
func BenchmarkHSet(b *testing.B) { benchmarkFields(b, "hset") }

func BenchmarkHGet(b *testing.B) { benchmarkFields(b, "hget") }

// benchmarkFields measures a command on one of ten fields of one of 4,000 hashes, 16 at once.
func benchmarkFields(b *testing.B, name string) {
	n := open(b)
	parsers := corecmd.NewTable(command.DefaultLimits())
	run := func(ops int, name string, each func(i int) int) {
		drive(n, parsers[name].Parse, name == "hset", ops, 16, func(i int) [][]byte {
			at := each(i)
			args := [][]byte{[]byte(name), strconv.AppendInt([]byte("hash:"), int64(at/10), 10), strconv.AppendInt([]byte("field:"), int64(at%10), 10)}
			if name == "hset" {
				args = append(args, []byte("a value of thirty-two characters"))
			}
			return args
		})
	}
	const fields = 40_000
	run(fields, "hset", func(i int) int { return i % fields })
	b.ReportAllocs()
	b.ResetTimer()
	before := cpu(b)
	run(b.N, name, func(int) int { return rand.IntN(fields) })
	b.ReportMetric(float64((cpu(b)-before).Nanoseconds())/float64(b.N)/1000, "cpu-us/op")
}

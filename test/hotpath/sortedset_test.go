package hotpath

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// A write of a member should cost about the same in a short and in a long sorted set.
func BenchmarkZAdd10(b *testing.B)      { benchmarkMembers(b, 10) }
func BenchmarkZAdd1000000(b *testing.B) { benchmarkMembers(b, 1e6) }

func benchmarkMembers(b *testing.B, members uint32) {
	n := open(b)
	parse := corecmd.NewTable(command.DefaultLimits())["zadd"].Parse
	run := func(ops, each int, member func() uint32) {
		drive(n, parse, true, ops, 16, func(int) [][]byte {
			args := [][]byte{[]byte("zadd"), []byte("key")}
			for range each {
				args = append(args, strconv.AppendUint(nil, uint64(rand.Uint32()), 10), strconv.AppendUint([]byte("member:"), uint64(member()), 10))
			}
			return args
		})
	}
	next := uint32(0)
	run(int(members)/100, 100, func() uint32 { next++; return next % members })
	run(1, 1, func() uint32 { return 0 })
	b.ReportAllocs()
	b.ResetTimer()
	before := cpu(b)
	run(b.N, 1, func() uint32 { return rand.Uint32N(members) })
	b.ReportMetric(float64((cpu(b)-before).Nanoseconds())/float64(b.N)/1000, "cpu-us/op")
}

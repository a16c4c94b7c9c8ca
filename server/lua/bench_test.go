package lua_test

import (
	"testing"

	"github.com/rondokv/rondo/test/luatest"
)

func BenchmarkPrograms(b *testing.B) {
	for _, c := range []struct{ name, source, want string }{
		{"calls", `local function fib(n) if n < 2 then return n end return fib(n-1) + fib(n-2) end return fib(27)`, "196418"},
		{"arithmetic", `local x = 0 for i = 1, 2000000 do x = (x + i * 3) % 1000003 end return x`, "45"},
		{"tables", `local t, n = {}, 0 for i = 1, 100000 do t['k'..i] = i end for i = 1, 100000 do n = n + t['k'..i] end return n`, "5000050000"},
		{"library", `local n, s = 0, 'abc' for i = 1, 500000 do n = n + math.abs(-1) + s:len() end return n`, "2000000"},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := languageState()
			for b.Loop() {
				if got := luatest.Run(s, luatest.Limits{Memory: 64 << 20}, c.source); got != c.want {
					b.Fatalf("got %s, want %s", got, c.want)
				}
			}
		})
	}
}

package script

import "testing"

// TestHugeIndex encodes tables with an index that is no int in C: they are objects there.
func TestHugeIndex(t *testing.T) {
	e := NewEngine(Options{})
	for code, want := range map[string]string{
		"{[1e100] = 3}":     `{"1e+100":3}`,
		"{[2^31] = 3}":      `{"2147483648":3}`,
		"{[1e10] = 3, 'a'}": `{"1":"a","10000000000":3}`,
	} {
		s, bad := compile("", "return cjson.encode("+code+")")
		if bad != "" {
			t.Fatal(bad)
		}
		vm := newMachine(e)
		vm.begin(nil)
		vm.L.Push(vm.L.NewFunctionFromProto(s.proto))
		if got := vm.call("", 0); got.Str != want {
			t.Errorf("%s: %s, want %s", code, got.Str, want)
		}
	}
}

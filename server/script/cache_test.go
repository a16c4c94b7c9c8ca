package script

import "testing"

// TestSameScriptAtOnce has two clients compile one script at once: it counts once.
func TestSameScriptAtOnce(t *testing.T) {
	e := NewEngine(Options{})
	const source = "return 1"
	for range 2 {
		s, bad := compile(HashOf(source), source)
		if bad != "" {
			t.Fatal(bad)
		}
		e.keep(s)
	}
	if e.kept != len(source) {
		t.Errorf("%d bytes are kept", e.kept)
	}
}

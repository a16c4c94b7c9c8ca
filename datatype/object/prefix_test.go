package object

import "testing"

func TestLongestPrefixWins(t *testing.T) {
	table := NewPrefixTable([]string{"a", "abc", "b:", "ab"}, func(p string) (string, string) { return p, p })
	for name, want := range map[string]string{"a": "a", "ab": "ab", "abd": "ab", "abcd": "abc", "b": "", "b:1": "b:", "": ""} {
		if got := table.Find([]byte(name)); got != want {
			t.Errorf("%q has the rule %q, want %q", name, got, want)
		}
	}
}

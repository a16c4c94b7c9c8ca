package resp

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestBulksAreAnArrayOfStrings(t *testing.T) {
	all := []string{"", "\r\n", "$3\r\n"}
	for _, n := range []int{9, 10, 99, 100, 1000} {
		all = append(all, strings.Repeat("x", n))
	}
	for n := range len(all) + 1 {
		b, want := NewBulks(n, 0), fmt.Sprintf("*%d\r\n", n)
		for _, s := range all[:n] {
			b.Add([]byte(s))
			want += fmt.Sprintf("$%d\r\n%s\r\n", len(s), s)
		}
		for _, proto := range []int{2, 3} {
			if got := string(b.Value().AppendTo(nil, proto)); got != want {
				t.Errorf("RESP%d: %q, want %q", proto, got, want)
			}
		}
		if sent, err := ParseCompact(AppendCompact(nil, new(b.Value()))); err != nil || string(sent.AppendTo(nil, 2)) != want {
			t.Errorf("through another node: %+v, %v", sent, err)
		}
		back := make([]string, n)
		for i, s := range b.Value().Strings() {
			back[i] = s
		}
		if !slices.Equal(back, all[:n]) {
			t.Errorf("read back as %q", back)
		}
	}
}

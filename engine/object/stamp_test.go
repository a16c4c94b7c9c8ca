package object

import "testing"

func TestStampText(t *testing.T) {
	for era, want := range map[Era]string{0: "7.0@0000000000000001/1", LastEra: "63/7.0@0000000000000001/1"} {
		if got := stampIn(era, 7).String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

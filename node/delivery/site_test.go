package delivery

import "testing"

func TestOnlyANewAddressWithANewKeyIsACopy(t *testing.T) {
	original := Site{"db1:6379", []string{"old"}}
	for name, c := range map[string]struct {
		now, before Site
		copies      bool
	}{
		"a staging copy":       {Site{"stage1:6379", []string{"new"}}, original, true},
		"a copy without a key": {Site{"127.0.0.1:6379", nil}, original, true},
		"a move":               {Site{"db9:6379", []string{"old"}}, original, false},
		"a move in a rotation": {Site{"db9:6379", []string{"new", "old"}}, original, false},
		"a move without keys":  {Site{Addr: "db9:6379"}, Site{Addr: "db1:6379"}, false},
		"a node that grows":    {original, Site{Addr: "127.0.0.1:6379"}, false},
		"a new key":            {Site{"db1:6379", []string{"new"}}, original, false},
		"an upgrade":           {original, Site{}, false},
	} {
		if got := c.now.copies(c.before); got != c.copies {
			t.Errorf("%s: copies = %t", name, got)
		}
	}
}

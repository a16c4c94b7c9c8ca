package span

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func TestResolve(t *testing.T) {
	id := object.Stamp{HLC: 7, Node: 3, Inc: 1}
	entry := &wire.Entry{Slot: 2, Span: &wire.Span{ID: id, Prepared: true, Home: 1}}
	decision := &wire.Entry{Slot: 1, Span: &wire.Span{ID: id, Home: 1, Others: []object.Slot{2, 3}}}
	for name, c := range map[string]struct {
		entry  *wire.Entry
		script string
		want   string
	}{
		"committed":                 {entry, "outcome 1 = settled\n finish 2", ""},
		"aborted":                   {entry, "outcome 1 = lost\n release 2", ""},
		"running":                   {entry, "outcome 1 = running", ""},
		"the home slot is down":     {entry, "outcome 1 = unavailable", "unavailable"},
		"the outcome is unreadable": {entry, "outcome 1 = unreadable", errReply.Error()},
		"all entries are finished":  {decision, "finish 2, finish 3 = settled\n forget 1", ""},
		"an entry is not finished":  {decision, "finish 2 = unavailable, finish 3", "unavailable"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newScriptedHost(t, c.script)
			if got := resultOf(Resolve(h, c.entry)); got != c.want {
				t.Errorf("the result is %q, want %q", got, c.want)
			}
			for _, s := range h.steps {
				if s.ID != id {
					t.Errorf("a step has the ID %v", s.ID)
				}
			}
		})
	}
}

func TestResolveAllWithoutEntries(t *testing.T) {
	h := newScriptedHost(t, "")
	if err := ResolveAll(h, nil); err != nil || len(h.steps) != 0 {
		t.Errorf("%d steps were sent, and the error is %v", len(h.steps), err)
	}
}

func TestResolveAllAsksOnce(t *testing.T) {
	prepared := &wire.Span{ID: object.Stamp{HLC: 7, Node: 3, Inc: 1}, Prepared: true, Home: 1}
	entries := []*wire.Entry{{Slot: 2, Span: prepared}, {Slot: 3, Span: prepared}}
	for script, want := range map[string]string{
		"outcome 1 = settled\n finish 2, finish 3":              "",
		"outcome 1 = lost\n release 2 = unavailable, release 3": "unavailable",
		"outcome 1 = running":                                   "",
	} {
		got := resultOf(ResolveAll(newScriptedHost(t, script), entries))
		if got != want {
			t.Errorf("%q: the result is %q, want %q", script, got, want)
		}
	}
}

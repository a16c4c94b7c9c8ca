package rights

import (
	"slices"
	"strings"
)

// A rider is a text that is stored with rights, and does not change them. It has the form of a rule that forbids an unknown command. So a
// release that does not know the rider keeps it, and ignores it.

// WithRider returns a copy of the rights with a rider. REQUIRES: the text has an equals sign, which no command's name has.
func (r *Rights) WithRider(text string) Rights {
	next := *r
	next.root.rules = append(slices.Clip(r.root.rules), rule{name: text})
	return next
}

// CutRider removes the rider that begins with prefix, and returns the rest of its text. That is empty if there is no such rider.
func (r *Rights) CutRider(prefix string) (rest string) {
	var others []rule
	for _, rule := range r.root.rules {
		if after, found := strings.CutPrefix(rule.name, prefix); found {
			rest = after
		} else {
			others = append(others, rule)
		}
	}
	r.root.rules = others
	return rest
}

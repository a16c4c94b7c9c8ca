package conf

import (
	"strings"
	"testing"
)

func TestFeedSettingsInAFile(t *testing.T) {
	const refused = "refused"
	for line, want := range map[string]string{
		`feed.prefixes: "a:, {b}:"`:                   "a:,{b}:",
		`feed.prefixes: "{b}"`:                        "{b}",
		`feed.prefixes: ["{b}:", 'u[1]', 007]`:        "{b}:,u[1],007",
		"feed.prefixes: \r\n- 'a:' # note\r\n- b\r\n": "a:,b",
		`feed.prefixes: "a:\r\nb:\r\n"`:               "a:,b:",
		`feed.prefixes: []`:                           "",
		`feed.prefixes: ""`:                           "",
		"feed.prefixes: \n- a:\n- b:":                 refused, // YAML reads maps
		`feed.prefixes: [{b}]`:                        refused,
		`feed.prefixes: ["a b"]`:                      refused,
		`feed.prefixes: ["a,b"]`:                      refused,
		`feed.prefixes: [a, ""]`:                      refused,
		`feed.prefixes: a:*`:                          refused,
		`feed.prefixes: "#a"`:                         refused,
		`feed.prefixes: '"a"'`:                        refused,
		`feed.events: xg`:                             "gx",
		`feed.events: ""`:                             refused,
		`feed.events: KEm`:                            refused,
		`feed.db: false`:                              "off",
		`feed.db: 0`:                                  refused,
	} {
		name, _, _ := strings.Cut(line, ":")
		s, _ := Lookup(name)
		file, got := fileWith(t, line), refused
		l, err := Load(nil, file, nil)
		if err == nil { // the value must survive CONFIG REWRITE
			if err := Rewrite(l.Config, []string{name}, nil); err != nil {
				t.Fatal(err)
			}
			l, err = Load(nil, file, nil)
			got = s.Get(l.Config)
		}
		if got != want {
			t.Errorf("%q reads as %q, %v; want %q", line, got, err, want)
		}
	}
}

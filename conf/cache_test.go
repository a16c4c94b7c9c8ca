package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestAsCacheChoosesOnlyDefaults(t *testing.T) {
	for _, tc := range []struct{ flags, env, file, want string }{
		{"", "", "", "0 default, noeviction default, everysec default"},
		{"--as-cache 4gb", "", "", "4gb as-cache, allkeys-lru as-cache, no as-cache"},
		{"", "RONDO_AS_CACHE=4gb", "", "4gb as-cache, allkeys-lru as-cache, no as-cache"},
		{"", "", "as-cache: 4gb", "4gb as-cache, allkeys-lru as-cache, no as-cache"},
		{"--as-cache off", "", "as-cache: 4gb", "0 default, noeviction default, everysec default"},
		// A given value wins, also from a weaker source, and also if it is the usual default.
		{"--as-cache 4gb", "RONDO_DURABILITY=everysec", "maxmemory: 0", "0 rondo.yml:1, allkeys-lru as-cache, everysec RONDO_DURABILITY"},
		{"--maxmemory-policy noeviction", "", "as-cache: 4gb", "4gb as-cache, noeviction --maxmemory-policy, no as-cache"},
		{"--as-cache 4gb --join 127.0.0.1:7001", "", "", "4gb as-cache, allkeys-lru as-cache, everysec as-cache"},
		{"--as-cache 4gb", "", "founders: 127.0.0.1:6379", "4gb as-cache, allkeys-lru as-cache, everysec as-cache"},
	} {
		t.Run(tc.flags+tc.env+tc.file, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "rondo.yml")
			if err := os.WriteFile(file, []byte(tc.file), 0o600); err != nil {
				t.Fatal(err)
			}
			flags := pflag.NewFlagSet("", pflag.ContinueOnError)
			Bind(flags)
			if err := flags.Parse(strings.Fields(tc.flags)); err != nil {
				t.Fatal(err)
			}
			l, err := Load(flags, file, strings.Fields(tc.env))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, name := range CacheSettings() {
				s, _ := Lookup(name)
				got = append(got, fmt.Sprint(s.Get(l.Config), " ", l.Source(name)))
			}
			if text := strings.Join(got, ", "); text != tc.want {
				t.Errorf("got %s; want %s", text, tc.want)
			}
			if l.ReadLevel != "QUORUM" || l.WriteLevel != "QUORUM" || l.Keyspaces != "" {
				t.Errorf("deleted keys could return: %+v", l.Config)
			}

			again, _, err := Reread(l.Config, func(name string) bool {
				return IsGiven(l.Source(name)) && !strings.HasPrefix(l.Source(name), "rondo.yml")
			})
			if err != nil || again != l.Config {
				t.Errorf("Reread changes %v: %v", changedFields(l.Config, again), err)
			}
		})
	}
}

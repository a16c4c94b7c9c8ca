package redisconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadCommandLine(t *testing.T) {
	file := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(file, []byte("port 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args []string
		want string // the directives, or a part of the error
	}{
		{[]string{file, "--PORT", "2"}, `port["1"] port["2"]`},
		{[]string{"--include", file}, `port["1"]`},
		{[]string{"--save", "", "--save", "60", "1"}, `save[""] save["60" "1"]`},
		{[]string{"--save", "--port", "2"}, `save[] port["2"]`},
		{[]string{"--save 1 1 ", "--appendonly yes"}, `save["1" "1"] appendonly["yes"]`},
		{[]string{"--requirepass", `a "b # c`}, `requirepass["a \"b # c"]`},
		{[]string{"--requirepass", "--secret"}, `requirepass["--secret"]`},
		{[]string{"--requirepass=secret"}, "argument 1: expected a flag"},
		{[]string{file, "secret"}, "expected the path"},
		{[]string{"-"}, "expected the path"},
		{[]string{file + ".missing"}, "no such file"},
	} {
		directives, err := ReadCommandLine(tc.args)
		got := ""
		for _, d := range directives {
			got += fmt.Sprintf("%s%q ", d.Name, d.Args)
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tc.want) || err != nil && strings.Contains(got, "secret") {
			t.Errorf("%q gives %s; want %s", tc.args, got, tc.want)
		}
	}
}

package version

import (
	"os"
	"regexp"
	"testing"
)

// Helm and people need the number as text in these files.
func TestCopiesAgree(t *testing.T) {
	for file, line := range map[string]string{"deploy/helm/rondo/Chart.yaml": `(?m)^version: (.*)$`, "CHANGELOG.md": `(?m)^## (\d.*)$`} {
		text, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if m := regexp.MustCompile(line).FindStringSubmatch(string(text)); m == nil || m[1] != Number {
			t.Errorf("%s has %q, want the version %s", file, m, Number)
		}
	}
}

//go:build blackbox

package embedding

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// script uses a module cache of its own, and fills it from the user's cache where possible.
const script = `
checkout=$(git rev-parse --show-toplevel)
export GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
export GOMODCACHE="$DIR/modules" GOFLAGS="-trimpath -modcacherw" GOSUMDB=off GOPRIVATE=github.com/rondokv/rondo
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$DIR/rondo.git.insteadOf" GIT_CONFIG_VALUE_0=https://github.com/rondokv/rondo
git clone --quiet --bare "$checkout" "$DIR/rondo.git"
commit=$(git rev-parse HEAD)
git -C "$DIR/rondo.git" branch --force under-test "$commit"

mkdir "$DIR/shop"
cd "$DIR/shop"
cp "$checkout/embedded/rondotest/failover_test.go" .
go mod init example.com/shop
go get "github.com/rondokv/rondo/embedded/rondotest@$commit"
go test -mod=mod -vet=off -count=1 -v
`

func TestOutsideModule(t *testing.T) {
	if testing.Short() {
		t.Skip("run make embedding")
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Env = append(os.Environ(), "DIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: TestFailover") {
		t.Fatalf("the module's test has not passed: %v", err)
	}
}

package admin

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func TestTheNodeFileNamesTheNode(t *testing.T) {
	dir := t.TempDir()
	p := cli.Process{NodeFile: fileOf(t, "rondo.yml", "admin: 127.0.0.1:2\nrequirepass: secret\ndir: "+dir)}
	if c, err := localClient(p); err != nil || c.Addr != "127.0.0.1:2" || c.Password != "secret" || c.Dir != dir {
		t.Errorf("%+v, %v", c, err)
	}
	p.NodeFile = fileOf(t, "rondo.yml", "listen: 10.0.0.1:6379\njoin: 10.0.0.2:6379") // the service has gossip-key in a variable
	if c, err := localClient(p); err != nil || c.Addr != "10.0.0.1:18379" {
		t.Errorf("a part of the settings: %+v, %v", c, err)
	}
	for _, text := range []string{"admin: off", "no-such-setting: 1"} {
		if c, err := localClient(cli.Process{NodeFile: fileOf(t, "rondo.yml", text)}); err == nil {
			t.Errorf("with %q, the command asks %q", text, c.Addr)
		}
	}
}

func TestAnUnreadableNodeFileAsksForSudo(t *testing.T) {
	var out bytes.Buffer
	p := cli.Process{Out: &out, Err: &out, NodeFile: filepath.Join(t.TempDir(), "rondo.yml")}
	if err := os.WriteFile(p.NodeFile, nil, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadFile(p.NodeFile); err == nil {
		t.Skip("this user can read every file")
	}
	if _, err := localClient(p); err != nil || strings.Count(out.String(), "with sudo") != 1 {
		t.Error(err, &out)
	}
}

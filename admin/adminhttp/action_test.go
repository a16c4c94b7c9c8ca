package adminhttp

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestAdminCommandsAreLogged(t *testing.T) {
	r := newRig(t, "hunter2")
	r.do("ACL SETUSER cron on >hunter2 +bgsave")
	var out strings.Builder
	r.api.node.Log = slog.New(slog.NewTextHandler(&out, nil))
	admin, cron := visit{from: loopback, password: "hunter2"}, visit{from: elsewhere, user: "cron", password: "hunter2"}
	for _, c := range []struct {
		by    visit
		route string
		body  any
		want  string
	}{
		{admin, "scrub", nil, `user=default client=127.0.0.1:5000 action="admin scrub" outcome=ok`},
		{visit{from: loopback, token: ownToken}, "audit", adminapi.RepairRequest{Partitions: []int{3}},
			`user="admin token" client=127.0.0.1:5000 action="admin audit" outcome=ok details="{\"partitions\":[3]}"`},
		{visit{from: elsewhere}, "scrub", nil, `user="" client=192.0.2.1:5000 action="admin scrub" outcome=denied`},
		{cron, "restore", nil, `user=cron client=192.0.2.1:5000 action="admin restore" outcome=denied`},
		{cron, "backup", adminapi.BackupRequest{Name: "b", To: t.TempDir()}, `user=cron client=192.0.2.1:5000 action="admin backup" outcome=denied`},
		{admin, "restore", adminapi.RestoreRequest{From: "https://key:hunter2@store/b"}, `action="admin restore" outcome=failed error="status 400"`},
		{admin, "order", adminapi.Change{Action: "commit"}, `action="admin order" outcome=failed details="{\"action\":\"commit\"}" error="status 409"`},
		{admin, "order", adminapi.Change{Action: "preview"}, ""},
	} {
		out.Reset()
		r.send(c.by, "POST", "/admin/"+c.route, c.body)
		got := strings.TrimSuffix(out.String(), "\n")
		if !strings.HasSuffix(got, c.want) || strings.Contains(got, "\n") || (got == "") != (c.want == "") {
			t.Errorf("%s logs %s\nwant %s", c.route, got, c.want)
		}
	}
}

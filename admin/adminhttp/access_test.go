package adminhttp

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// wantRoutes checks which routes accept each visit. The bodies are invalid, so that no backup or restore begins.
func (r *rig) wantRoutes(cases map[visit]string) {
	r.t.Helper()
	for v, want := range cases {
		var got []string
		for _, route := range []struct {
			method, name string
			body         any
		}{
			{"POST", "order", 0}, {"POST", "repair", 0}, {"POST", "scrub", 0}, {"POST", "audit", 0}, {"POST", "tier/recall", 0}, {"POST", "tier/resume", 0}, {"POST", "backup", 0},
			{"POST", "backup?foreign", adminapi.BackupRequest{Name: "bad name", To: r.t.TempDir()}}, {"POST", "restore", 0}, {"GET", "activity", 0},
		} {
			r.api.node.Gate = newGate(r.api.node.Server, r.needsCertificate) // without the failures so far
			w := r.send(v, route.method, "/admin/"+route.name, route.body)
			if w.Code != http.StatusForbidden {
				got = append(got, route.name)
			}
		}
		if strings.Join(got, " ") != want {
			r.t.Errorf("%+v may use %q; want %q", v, got, want)
		}
	}
}

const (
	localRoutes = "order repair scrub audit tier/recall tier/resume backup"
	allRoutes   = localRoutes + " backup?foreign restore activity"
)

func TestAccessWithoutPassword(t *testing.T) {
	r := newRig(t, "")
	r.wantRoutes(map[visit]string{
		{from: loopback}:                        allRoutes,
		{from: loopback, password: "any"}:       allRoutes,
		{from: loopback, noHeader: true}:        "",
		{from: loopback, host: "proxy.example"}: "",
		{from: elsewhere}:                       "",
		{from: elsewhere, password: "any"}:      "",
	})
	r.do("ACL SETUSER ann on nopass ~* +@all")
	r.wantRoutes(map[visit]string{
		{from: loopback}: localRoutes + " activity",
		{from: loopback, user: "ann", password: "any"}:  localRoutes + " activity",
		{from: elsewhere, user: "ann", password: "any"}: "",
	})
}

func TestAccessFollowsTheACL(t *testing.T) {
	r := newRig(t, "secret")
	r.do("ACL SETUSER ops:1% on >p:w ~* +@all")
	r.do("ACL SETUSER cron on >pw +bgsave")
	r.do("ACL SETUSER app on >pw ~* +@all -@admin")
	r.do("ACL SETUSER tenant on >pw ~tenant:* +@all")
	r.wantRoutes(map[visit]string{
		{from: loopback}:                                               "",
		{from: loopback, password: "old"}:                              "",
		{from: loopback, password: "old", token: ownToken}:             allRoutes,
		{from: loopback, token: "of an earlier start"}:                 "",
		{from: loopback, token: ownToken, user: "app", password: "pw"}: "activity",
		{from: elsewhere, token: ownToken}:                             "",
		{from: loopback, host: "proxy.example"}:                        "",
		{from: loopback, host: "proxy.example", password: "secret"}:    allRoutes,
		{from: loopback, user: "app", password: "pw"}:                  "activity",
		{from: loopback, user: "cron", password: "secret"}:             "",
		{from: elsewhere}:                                              "",
		{from: elsewhere, password: "pw"}:                              "",
		{from: elsewhere, password: "secret"}:                          allRoutes,
		{from: elsewhere, password: "secret", noHeader: true}:          "",
		{from: elsewhere, user: "cron", password: "pw"}:                "backup activity",
		{from: elsewhere, user: "tenant", password: "pw"}:              localRoutes + " activity",
	})
	log := r.do("ACL LOG 100")
	if !strings.Contains(log, "\nauth\r") || !strings.Contains(log, "\ncluster|forget\r") {
		t.Errorf("ACL LOG: %s", log)
	}
	seen := r.send(visit{from: elsewhere, user: "cron", password: "pw"}, "GET", "/admin/activity", 0).Body.String()
	if !strings.Contains(seen, `"denied":["slow","hot_keys","clients"]`) {
		t.Errorf("a user without rights sees %s", seen)
	}
	r.do("ACL SETUSER default off")
	r.wantRoutes(map[visit]string{
		{from: loopback, password: "secret"}:               "",
		{from: loopback, token: ownToken}:                  allRoutes,
		{from: elsewhere, password: "secret"}:              "",
		{from: elsewhere, user: "ops:1%", password: "p:w"}: allRoutes,
	})
	r.do("ACL SETUSER default on -@admin")
	r.wantRoutes(map[visit]string{{from: elsewhere, password: "secret"}: "activity"})
}

func TestAccessWithCertificates(t *testing.T) {
	r := newRig(t, "secret")
	r.needsCertificate = true
	r.wantRoutes(map[visit]string{
		{from: loopback, password: "secret"}:                  "",
		{from: loopback, certified: true}:                     "",
		{from: loopback, password: "secret", certified: true}: allRoutes,
		{from: loopback, token: ownToken}:                     allRoutes,
	})
}

func TestProfilesNeedALocalLogin(t *testing.T) {
	r := newRig(t, "secret")
	for v, allowed := range map[visit]bool{
		{from: loopback}: false, {from: loopback, password: "secret"}: true, {from: elsewhere, password: "secret"}: false,
	} {
		if w := r.send(v, "GET", "/debug/pprof/cmdline", 0); (w.Code != http.StatusForbidden) != allowed {
			t.Errorf("%+v gets %d", v, w.Code)
		}
	}
}

func TestWrongPasswordsAreSlowed(t *testing.T) {
	r := newRig(t, "secret")
	slowed := func(password func(int) string) bool {
		for i := range 30 {
			w := r.send(visit{from: elsewhere, password: password(i)}, "POST", "/admin/order", 0)
			if w.Code == http.StatusTooManyRequests {
				return true
			}
		}
		return false
	}
	stale := slowed(func(int) string { return "old" })
	var programs sync.WaitGroup
	for range 20 {
		programs.Go(func() {
			lockedOut := slowed(func(int) string { return "secret" })
			if lockedOut {
				t.Error("the right password is slowed by one old password, or by parallel requests")
			}
		})
	}
	programs.Wait()
	guesses := slowed(func(i int) string { return fmt.Sprint(i) })
	if !stale || !guesses {
		t.Errorf("slowed: an old password %v, guesses %v", stale, guesses)
	}
}

func TestUsersAreNamedOnlyAfterALogin(t *testing.T) {
	r := newRig(t, "boss")
	r.do("ACL SETUSER customer on >secret +@all")
	r.do("ACL SETUSER guest on nopass")
	r.do("AUTH customer secret")
	for name, c := range map[string]struct {
		visit visit
		named bool
	}{
		"no login":       {visit{from: loopback}, false},
		"wrong password": {visit{from: loopback, password: "wrong"}, false},
		"no password":    {visit{from: loopback, user: "guest"}, false},
		"login":          {visit{from: elsewhere, password: "boss"}, true},
		"token":          {visit{from: loopback, token: ownToken}, true},
	} {
		reply := r.send(c.visit, "GET", "/admin/stats", nil)
		if reply.Code != 200 || strings.Contains(reply.Body.String(), `"users"`) != c.named {
			t.Errorf("%s: %d %s", name, reply.Code, reply.Body)
		}
	}
}

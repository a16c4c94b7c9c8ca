//go:build blackbox

package console

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

// TestLoginEndsAfterTwelveHours in admin/console shows that the node answers after 12 hours as it does here after a new password.
func testLogins(t *testing.T, b browser) {
	n, c := startNode(t)
	b.do("open", consoleOf(n))
	b.see("#verdict h1", "HEALTHY")
	must(t, c, "ACL", "SETUSER", "ann", "on", ">old", "~*", "+@all")
	b.see("#login-reason", "because the cluster has users")

	b.do("fail", "login")
	b.do("fail", "session")
	b.see("#verdict h1", "NO ANSWER")
	b.logIn("ann", "old")
	b.see("#login-error", "got no answer")
	b.do("restore")
	b.see("#login:has(#login-error[hidden])", "")
	b.logIn("ann", "old")

	b.do("fail", "logout")
	b.see("#whoami", "ann")
	b.do("press", "#logout", "Enter")
	b.see("#logout-error", "You are not logged out")
	b.see("#whoami", "ann")
	b.do("scene", "logout-failed")
	b.do("restore")

	must(t, c, "ACL", "SETUSER", "ann", "<old", ">new")
	b.see("#login-reason", "Your login has ended")
	b.want("0", "count", "#ring *")
	b.do("scene", "login-ended")
	must(t, c, "CONFIG", "SET", "requirepass", password)
	b.logIn("ann", "new")
	b.see("#whoami", "ann")
	b.do("press", "#logout", "Enter")
	b.see("#login-reason", "clients of this cluster must log in")
	b.clean("401", "net::ERR_FAILED")
}

func testTLS(t *testing.T, b browser) {
	cert, key, _ := testcert.SelfSigned(t)
	n, c := startNode(t, "--tls.cert", cert, "--tls.key", key)
	must(t, c, "SET", "k", "secret")
	must(t, c, "CONFIG", "SET", "requirepass", password)
	_, port := harness.HostPort(t, n.Admin)
	plain, secure := fmt.Sprintf("http://node.test:%d/", port), fmt.Sprintf("https://node.test:%d/", port)

	b.do("open", plain)
	b.see("#login-plain", "not encrypted")
	b.do("open", secure)
	b.see("#login:has(#login-plain[hidden])", "")
	b.logIn("", password)
	b.see("#verdict h1", "HEALTHY")
	b.find("k")
	b.see("#found pre", "secret")
	b.clean()

	b.do("open", "about:blank")
	n.Stop()
	n.StartWith("--tls.admin-required=yes")
	b.do("open", plain)
	b.want(fmt.Sprintf("%q", secure), "evaluate", "location.href")
	b.see("#login:has(#login-plain[hidden])", "")
	b.clean("request to " + secure)
}

func testOtherMachine(t *testing.T, b browser) {
	if !harness.Apart() {
		harness.Missing(t, "network namespaces (root, ip, nsenter)")
	}
	n := harness.StartRondo(t, harness.Options{})
	_, port := harness.HostPort(t, n.Admin)
	n.Stop()
	n.StartWith("--admin", fmt.Sprint("0.0.0.0:", port))
	c := harness.Dial(t, n.Clients)
	must(t, c, "CLIENT", "SETNAME", "worker")
	must(t, c, "SET", "k", "secret")

	b.do("open", consoleOf(n))
	b.see("#clients", "worker")
	b.do("open", fmt.Sprintf("http://%s:%d/", publicIP, port))
	b.see("#verdict h1", "HEALTHY")
	for _, panel := range []string{"#found", "#hot", "#slow", "#clients"} {
		b.see(panel, "protected mode")
	}
	b.want("403", "evaluate", `import("/console/api.js").then(({ ask }) => ask("key", { key: "k" })).catch((refusal) => refusal.status)`)
	b.do("scene", "protected")

	must(t, c, "CONFIG", "SET", "protected-mode", "no")
	b.see("#clients", "worker")
	must(t, c, "CONFIG", "SET", "protected-mode", "yes", "requirepass", password)
	b.see("#login-plain", "not encrypted")
	b.logIn("", password)
	b.see("#verdict h1", "HEALTHY")
	b.find("k")
	b.see("#found pre", "secret")
	b.clean("401", "403")
}

//go:build blackbox

package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// machineIP is the address at which the pods reach the tests.
const machineIP = "10.88.0.1"

// Encrypted backups go to a volume, and then to S3. The job needs TLS to reach a node.
func TestBackupAndRestore(t *testing.T) {
	s := newScenario(t, medium)
	s3 := harness.StartS3(t)
	createS3Secret(s, s3)
	prepareClientTLS(s)
	s.apply("apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: backups}\nspec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}")
	s.write("values.yaml", fmt.Sprintf(`tls: {clients: {enabled: true, mutual: true}}
settings: {backup.endpoint: %q}
backup: {claim: backups, credentialsSecret: rondo-s3, schedule: "0 3 29 2 *", keep: 1, publicKeys: [%q]}`,
		exposeToPods(t, s3.Endpoint), s.run("rondo backup keygen backup.key")))
	members := s.start(3, "--values values.yaml")
	checkBackupJob(s, "to-volume")
	s.upgrade("backup.claim=,backup.s3=" + s3.Location("rondo"))
	s.awaitMembers(members)
	s.load.finish()
	checkBackupJob(s, "to-s3")

	s.expect(s.dialer.forwardPort(), "FLUSHALL", "OK")
	c := s.dialer.client(s.dialer.forwardPort())
	defer c.disconnect()
	err := s.load.forward.readBack(c)
	if !errors.Is(err, ledger.ErrLost) {
		t.Fatalf("reading back after FLUSHALL: got %v, want lost writes", err)
	}
	restore := adminCommand("restore latest --replace")
	_, err = s.try(restore)
	if err == nil || !strings.Contains(err.Error(), "backup.key-file") {
		t.Fatalf("a restore without the private key: %v", err)
	}
	s.run(s.manual("kubectl create secret generic rondo-backup-key"))
	// A change of a pod makes the kubelet update its files at once.
	s.step(`kubectl annotate pod rondo-{0,1,2} example.com/key=created
for pod in rondo-{0,1,2}; do kubectl exec $pod -- sh -c 'until [ -e "$RONDO_BACKUP_KEY_FILE" ]; do sleep 1; done'; done`)
	s.step("%s", restore)
	s.awaitSize(3) // restored nodes have new ids
	s.load.readBack()
}

func adminCommand(args string) string {
	return "kubectl exec rondo-0 -- rondo admin " + args + " --config /etc/rondo/hooks/admin.yml"
}

func createS3Secret(s *scenario, s3 *harness.S3) {
	s.run(fmt.Sprintf("AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s\n%s", s3.AccessKey, s3.SecretKey, s.manual("kubectl create secret generic rondo-s3")))
}

// exposeToPods returns a URL at which the pods reach an HTTP server on loopback.
func exposeToPods(t *testing.T, endpoint string) string {
	target, err := url.Parse(endpoint)
	harness.Must(t, err)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(target))
	harness.Must(t, proxy.Listener.Close())
	proxy.Listener, err = net.Listen("tcp", machineIP+":0")
	harness.Must(t, err)
	proxy.Start()
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// checkBackupJob checks that the job makes a backup, and prunes the previous job's backup, but no manual backup.
func checkBackupJob(s *scenario, name string) {
	const previous = "cron-20200101T030000Z-000000"
	s.step("%s", adminCommand("backup "+name))
	s.step("%s", adminCommand("backup "+previous))
	s.step("kubectl create job %s --from cronjob/rondo-backup", name)
	s.await("the job has succeeded", func() error {
		var job struct {
			Status struct{ Succeeded, Failed int }
		}
		s.api.get("apis/batch/v1", "jobs/"+name, &job)
		if job.Status.Failed > 0 {
			s.t.Fatal("the backup job has failed")
		}
		return harness.Unless(job.Status.Succeeded > 0, "it has not ended")
	})
	var list struct {
		Backups []struct{ Name, State string }
	}
	harness.Must(s.t, json.Unmarshal([]byte(s.run("kubectl exec rondo-0 -- rondo backup list --json")), &list))
	if b := list.Backups; len(b) < 2 || b[len(b)-2].Name != name || b[len(b)-1].Name == previous || b[len(b)-1].State != "finished" {
		s.t.Fatalf("the repository has %v, want the manual backup and then the job's backup", b)
	}
}

package objectstore

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rondokv/rondo/conf"
)

func TestCredentialsOfBackupsStayWithTheirServer(t *testing.T) {
	s3 := new(versionOnly)
	backups, other := httptest.NewServer(s3), httptest.NewServer(s3)
	defer backups.Close()
	defer other.Close()
	useMetadataService(t, backups.URL)
	env := []string{"AWS_ENDPOINT_URL=" + backups.URL, "AWS_ACCESS_KEY_ID=variable", "AWS_SECRET_ACCESS_KEY=s", "AWS_SESSION_TOKEN=t"}
	for i, c := range []struct {
		settings conf.Config
		want     string // the access key; empty: there is none
	}{
		{conf.Config{}, "variable"},
		{conf.Config{TierEndpoint: backups.URL + "/", BackupAccessKey: "backup", BackupSecretKey: "s"}, "backup"},
		{conf.Config{TierAccessKey: "tier", TierSecretKey: "s", BackupInstanceRole: true}, "tier"},
		{conf.Config{TierEndpoint: other.URL, TierAccessKey: "tier", TierSecretKey: "s"}, "tier"},
		{conf.Config{TierEndpoint: other.URL}, ""},
		{conf.Config{TierEndpoint: other.URL, BackupAccessKey: "backup", BackupSecretKey: "s"}, ""},
		{conf.Config{TierEndpoint: other.URL, BackupInstanceRole: true}, ""},
	} {
		c.settings.TierRegion = "r"
		_, err := open(t.Context(), "s3://bucket/x", TierOptionsOf(c.settings, env))
		if c.want == "" {
			wantError(t, err, "set tier.access-key")
			continue
		}
		got, _ := s3.signature.Load().(string)
		if err != nil || !strings.Contains(got, "Credential="+c.want+"/") || strings.Contains(got, "security-token") != (c.want == "variable") {
			t.Errorf("case %d: %q, %v", i, got, err)
		}
	}
	other.Close()
	_, err := open(t.Context(), "s3://bucket/x", TierOptionsOf(conf.Config{TierEndpoint: other.URL, TierAccessKey: "a", TierSecretKey: "s"}, env))
	wantError(t, err, "check tier.endpoint")
}

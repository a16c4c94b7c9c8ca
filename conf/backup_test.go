package conf

import (
	"strings"
	"testing"
)

func TestBackupLocation(t *testing.T) {
	for text, want := range map[string]string{
		"s3://bucket": "s3://bucket", "s3://bucket/a/b.c/": "s3://bucket/a/b.c", "/mnt//x/../y/": "/mnt/y",
		"s3://": "", "s3://b": "", "s3://bucket/../x": "", "s3://bucket//x": "", "s3://key:secret@bucket/x": "", "s3://bucket/x?endpoint=y": "",
		"relative": "", "https://host/bucket": "", "": "",
	} {
		if got, ok := BackupLocation(text); ok != (want != "") || ok && got != want {
			t.Errorf("%q: %q, %v; want %q", text, got, ok, want)
		}
	}
}

func TestBackupKeysGoTogether(t *testing.T) {
	const access, secret = "RONDO_BACKUP_ACCESS_KEY=hunter1", "RONDO_BACKUP_SECRET_KEY=hunter2"
	if c, err := loadConfig(nil, "", []string{access, secret}); err != nil || c.BackupAccessKey != "hunter1" || c.BackupSecretKey != "hunter2" {
		t.Errorf("both keys: %v", err)
	}
	for _, env := range [][]string{{access}, {secret}, {access, secret, "RONDO_BACKUP_INSTANCE_ROLE=yes"}, {"RONDO_BACKUP_ENDPOINT=https://a:hunter3@host"}} {
		if _, err := loadConfig(nil, "", env); err == nil || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%q: %v; want an error without the secret", env, err)
		}
	}
}

func TestBackupPublicKeys(t *testing.T) {
	a, b := "age1"+strings.Repeat("a", 58), "age1"+strings.Repeat("c", 58)
	for _, text := range []string{b + ", " + a + "," + b, "# the safe\n- " + a + " # Ann\n- " + b + "\n"} {
		if got, ok := parsePublicKeys(text); !ok || got != a+","+b {
			t.Errorf("%q: %q, %v", text, got, ok)
		}
	}
	const private = "AGE-SECRET-KEY-1HUNTER"
	for _, variable := range []string{"PUBLIC_KEYS=" + private, "KEY_FILE=" + private, "PUBLIC_KEYS=" + a[:61], "PUBLIC_KEY=" + a} {
		if _, err := loadConfig(nil, "", []string{"RONDO_BACKUP_" + variable}); err == nil || strings.Contains(err.Error(), private) {
			t.Errorf("%s: %v; want an error without the private key", variable, err)
		}
	}
}

package certs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/conf"
)

func withSettings(t *testing.T, text string) Options {
	t.Helper()
	o := Options{Dir: filepath.Join(t.TempDir(), "cluster"), Days: 1, Now: time.Now(), Settings: filepath.Join(t.TempDir(), "shared.yml")}
	check(t, os.WriteFile(o.Settings, []byte(text), secret))
	return o
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	check(t, os.WriteFile(path, append(must(os.ReadFile(path)), text...), secret))
}

func TestEveryNodeGetsTheSharedSettings(t *testing.T) {
	o, nodes := withSettings(t, "---\n{backup: {to: 's3://bucket/r', access-key: id, secret-key: key}}"), parse("db1", "adb1", "db3")
	check(t, SetRacks(nodes, []string{"a", "b", "c"}))
	check(t, Create(o, nodes, []string{"app"}))
	appendTo(t, filepath.Join(o.Dir, sharedFile), "durability: always\n")
	appendTo(t, filepath.Join(o.NodeDir(nodes[0]), nodeFile), "dc: eu\nweight: 2\n")
	for range 2 { // a disk can die twice, and an operator can run a command again
		check(t, Replace(o, parse("db3")[0], nodes[2]))
		check(t, Replace(o, parse("db4")[0], nodes[0]))
	}
	check(t, Add(o, parse("db5")))
	for host, want := range map[string][3]string{"adb1": {"b"}, "db3": {"c", "", "db3:6379"}, "db4": {"a", "eu", "db1:6379"}, "db5": {}} {
		c := settingsOf(t, o, parse(host)[0])
		if got := [3]string{c.Rack, c.DC, c.Replace}; got != want || (c.Weight == 2) != (host == "db4") || c.BackupTo != "s3://bucket/r" || c.BackupSecretKey != "key" {
			t.Errorf("%s: %+v", host, c)
		}
		if text := string(must(os.ReadFile(c.File))); host != "adb1" && (c.Founders != "" || !strings.Contains(text, "durability: always")) {
			t.Errorf("%s:\n%s", host, text)
		}
	}
	if c := settingsOf(t, o, parse("db5")[0]); c.Join != "db4:17379,adb1:17379,db3:17379" {
		t.Errorf("a later node joins %s", c.Join)
	}
}

func editIn(t *testing.T, path, old, text string) {
	t.Helper()
	check(t, os.WriteFile(path, []byte(strings.Replace(string(must(os.ReadFile(path))), old, text, 1)), secret))
}

func TestAReplacementOnTheSameMachineKeepsEditedAddresses(t *testing.T) {
	o, n := created(t, "10.0.0.1", "10.0.0.2"), parse("10.0.0.1")[0]
	editIn(t, filepath.Join(o.NodeDir(n), nodeFile), `listen: "10.0.0.1`, `listen: "0.0.0.0`)
	editIn(t, filepath.Join(o.NodeDir(n), nodeFile), `advertise: "10.0.0.1`, `advertise: "10.0.0.1:9000`)
	editIn(t, filepath.Join(o.NodeDir(n), nodeFile), `peer-advertise: "10.0.0.1`, `peer-advertise: "10.1.1.1`)
	check(t, Replace(o, n, n))
	if c := must(conf.Load(nil, filepath.Join(o.NodeDir(n), nodeFile), nil)); c.Listen != "0.0.0.0:6379" || c.Advertise != "10.0.0.1:9000" || c.PeerAdvertise != "10.1.1.1" {
		t.Errorf("listen %s, advertise %s, peer-advertise %s", c.Listen, c.Advertise, c.PeerAdvertise)
	}
}

func TestASecondReplacementLosesNoEditOfTheFirst(t *testing.T) {
	o, old, n := created(t, "a", "b"), parse("a")[0], parse("c")
	check(t, SetRacks(n, []string{"new"}))
	check(t, Replace(o, n[0], old))
	check(t, Replace(o, parse("c")[0], old))
	if c := settingsOf(t, o, n[0]); c.Rack != "new" {
		t.Errorf("the rack is %q", c.Rack)
	}
	appendTo(t, filepath.Join(o.NodeDir(n[0]), nodeFile), "memory.limit: 1gb\n")
	if err := Replace(o, n[0], old); err == nil || !strings.Contains(err.Error(), "would lack memory.limit") {
		t.Error(err)
	}
}

func TestSharedSettingsCanAskForClientCertificates(t *testing.T) {
	o, n := withSettings(t, "tls:\n  client-ca: ${config-dir}/ca.crt\n"), parse("a")
	check(t, Create(o, n, nil))
	if c := settingsOf(t, o, n[0]); c.TLSClientCA != filepath.Join(o.NodeDir(n[0]), caCert) || c.TLSCert == "" {
		t.Errorf("tls.client-ca %q, tls.cert %q", c.TLSClientCA, c.TLSCert)
	}
}

func TestMistakesInSettingsRacksAndReplacements(t *testing.T) {
	o := created(t, "a", "b", "edited")
	edited := parse("edited")[0]
	appendTo(t, filepath.Join(o.NodeDir(edited), nodeFile), "backup.to: /backups\n")
	eu, moved := withSettings(t, "dc: eu\n"), parse("moved")
	check(t, Create(eu, moved, nil))
	editIn(t, filepath.Join(eu.NodeDir(moved[0]), nodeFile), "\ndc: eu", "\ndc: us")
	for want, err := range map[string]error{
		"would get another dc":        Replace(eu, moved[0], moved[0]),
		"remove admin,":               Create(withSettings(t, "admin: 10.0.0.1:18379"), parse("10.0.0.1", "10.0.0.2"), nil),
		"remove tls.cert,":            Create(withSettings(t, "tls: {cert: a, key: b}"), parse("a"), nil),
		"would lack backup.to":        Replace(o, edited, edited),
		"remove gossip,":              Create(withSettings(t, "gossip: 0.0.0.0:9000"), parse("a"), nil),
		"shared.yml:1: remove listen": Create(withSettings(t, "listen: 10.0.0.1:6379"), parse("a"), nil),
		"unknown setting":             Create(withSettings(t, "bakup.to: /b"), parse("a"), nil),
		"each of the 2 hosts":         SetRacks(parse("a", "b"), []string{"a"}),
		"Name the lost node":          Replace(o, parse("c")[0], parse("typo")[0]),
		"exists already":              Replace(o, parse("b")[0], parse("a")[0]),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	empty := withSettings(t, "# nothing\n")
	check(t, Create(empty, parse("a"), nil))
	settingsOf(t, empty, parse("a")[0])
}

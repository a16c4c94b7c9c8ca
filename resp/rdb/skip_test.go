package rdb

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func headerOf(v Version) string {
	if v.valkey() {
		return fmt.Sprintf("VALKEY%03d", v)
	}
	return fmt.Sprintf("REDIS%04d", v)
}

func TestTypesThatRondoLacksCanBeSkipped(t *testing.T) {
	const at = "\x00\x00\x00\x00\x00\x04\x00\x00"
	for _, c := range []struct {
		version           Version
		kind, value, name string
	}{
		{17, "\x1c", "\x02\x00\x05\x00\x01a\x09\x01" + at, "array"},
		{17, "\x21", "\x40\x80\x0cin two parts", "bitmap"},
		{17, "\x22", at + listpackOf("a", 0, "b", 77), ExpiringSetName},
		{17, "\x23", at + "\x02\x00\x01a\x41\x00\xc0\x07", ExpiringSetName},
		{17, "\x24", "\x81" + at, "gcra"},
		{81, "\x17", "\x02\x02/a\x01\x01f\x01v\x00\x02\x01f\xc0\x01\x01g\x00", "pathhash"},
		{82, "\x18", "\x02\x01a" + at + "\x01b" + strings.Repeat("\xff", 8), ExpiringSetName},
	} {
		file := []byte(headerOf(c.version) + "\xfc" + at + c.kind + "\x01k" + c.value + "\x00\x01z\x01v" + endOfFile)
		var skipped []string
		f := inTinyParts(file)
		f.SkipUnsupported(func(_ int, key []byte, typeName string) bool {
			skipped = append(skipped, string(key), typeName)
			return true
		})
		if got := listing(readAll(f)); got[len(got)-1] != "0/z string v" || !slices.Equal(skipped, []string{"k", c.name}) {
			t.Errorf("%s: read %q, and skipped %q", c.name, got, skipped)
		}
		payload := sealed(c.kind+c.value, c.version)
		if got := ForeignType(payload); got != c.name {
			t.Errorf("%s: its payload has the type %q", c.name, got)
		}
		_, ofFile := readAll(fileOf(file))
		_, ofPayload := partsOf(payload)
		for _, err := range []error{ofFile, ofPayload} {
			if what, _ := errors.AsType[UnsupportedError](err); !what.Skippable() {
				t.Errorf("%s, not skipped: %v", c.name, err)
			}
		}
	}
}

func TestNoTypeOfTheNewestServersIsUnknown(t *testing.T) {
	const unused = 8
	for version, last := range map[Version]byte{versionRedis812: 36, versionValkey92: 23} {
		for kind := range last + 1 {
			_, err := readAll(fileOf(headerOf(version) + string([]byte{kind}) + "\x01k"))
			if unknown := strings.Contains(err.Error(), "unknown"); unknown != (kind == unused) {
				t.Errorf("version %d, type %d: %v", version, kind, err)
			}
		}
	}
}

func TestKeysThatAreProtectedFromEviction(t *testing.T) {
	const metadata = "\xf3\x01abcd\x00"
	for _, attributes := range []string{"\xf1", "\xf1" + metadata, metadata + "\xf1"} {
		inFile, err := readAll(fileOf("REDIS0017" + attributes + "\x00\x01k\x01v" + "\x00\x01z\x01v" + endOfFile))
		if err != nil || len(inFile) != 2 || inFile[1].Notice != "" {
			t.Fatalf("%q: %q", attributes, listing(inFile, err))
		}
		inPayload, err := partsOf(sealed(attributes+"\x00\x01v", versionRedis812))
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range []Record{inFile[0], inPayload[0]} {
			if string(r.Value.String) != "v" || !strings.Contains(r.Notice, "eviction") || strings.Contains(r.Notice, "module") != (len(attributes) > 1) {
				t.Errorf("%q: %+v", attributes, r)
			}
		}
		if got := ForeignType(sealed(attributes+"\x21\x00\x00", versionRedis812)); got != BitmapName {
			t.Errorf("%q hides a bitmap: %q", attributes, got)
		}
	}
}

func TestCommandsInASnapshotAreNeverSkipped(t *testing.T) {
	f := fileOf("VALKEY081\x00\x01k\x01v\xf2*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n" + endOfFile)
	f.SkipUnsupported(func(int, []byte, string) bool { return true })
	if _, err := readAll(f); err == nil || !strings.Contains(err.Error(), "run BGSAVE") {
		t.Error(err)
	}
}

package acl

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"
)

func modified(t *testing.T, name, modifiers string) *User {
	t.Helper()
	u, bad := NewUser(name, Defaults{}).Modified(bytes.Fields([]byte(modifiers)), Defaults{})
	if bad != "" {
		t.Fatal(bad)
	}
	return u
}

func TestEncodingLosesNothing(t *testing.T) {
	for _, modifiers := range []string{
		"", "on nopass ~* &* +@all", "reset >secret >other level=READ ONE WRITE 2/SLOPPY", "skip-sanitize-payload %RW~* ~\xff) & level=LINEAR",
		"+@read -get +get|\x01 +config|get (%W~a +@all -@admin) () level=WRITE ALL", "db=300,1 (resetdbs) (alldbs)",
		"rate=1 +@all ~* &*", "+get rate=2000 -set (+@all)",
	} {
		u := modified(t, "\xfe\"", modifiers)
		b := u.Encode()
		if got, err := DecodeUser(b); err != nil || !reflect.DeepEqual(got, u) || bytes.Contains(b, []byte("secret")) {
			t.Errorf("%q: got %+v, %v", modifiers, got, err)
		}
		for n := range b {
			if _, err := DecodeUser(b[:n]); !errors.Is(err, ErrEncoding) {
				t.Errorf("%q cut to %d bytes: %v", modifiers, n, err)
			}
		}
	}
}

// Users are stored, so these bytes must keep their meaning.
func TestStoredBytes(t *testing.T) {
	const stored = "01" + "0175" + "02" + "01" + "00" + "034f4e45" + "02" +
		"00" + "02" + "01054072656164" + "00" + "010673656c656374" + "0130" + "01" + "010161" + "01" + "0163" + "07000000"
	u := modified(t, "u", "reset on nopass level=ONE +@read +select|0 %R~a &c (+@all ~* &*)")
	if got := hex.EncodeToString(u.Encode()); got != stored {
		t.Errorf("got  %s\nwant %s", got, stored)
	}
}

// Release 0.8 reads a rate as a rule that forbids an unknown command, and may add rules after it.
func TestStoredRate(t *testing.T) {
	const user, rider = "01" + "0175" + "01" + "00" + "00" + "00" + "01" + "01", "00" + "06726174653d37" + "00"
	if got, want := hex.EncodeToString(modified(t, "u", "+@all rate=7").Encode()), user+"01"+rider+"0000"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	b, _ := hex.DecodeString(user + "02" + rider + "00" + "03676574" + "00" + "0000")
	if got, err := DecodeUser(b); err != nil || !reflect.DeepEqual(got, modified(t, "u", "+@all -get rate=7")) {
		t.Errorf("got %+v, %v", got, err)
	}
}

// The result is that of redis-server 7.0.
func TestUnfinishedSelectorIsDropped(t *testing.T) {
	if got, want := modified(t, "u", "(+get ~a (+set ~b)").Describe(), "off resetchannels -@all (~b resetchannels -@all +set)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

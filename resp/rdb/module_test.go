package rdb

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// The ids of ReJSON-RL and MBbloom--, without the last byte of the version. The payloads are constructed: no server has written them.
const documentID, foreignFilterID = "\x81\x45\xe2\x52\x38\xdf\x91\x2c", "\x81\x30\x16\xe5\xa2\x89\xbe\xf8"

func TestModulePayloads(t *testing.T) {
	const document = "\x07" + documentID + "\x03\x05\x03[1]\x00"
	if got := (&Value{Type: TypeJSON, String: []byte("[1]")}).AppendPayload(nil); string(got[:len(got)-footerLen]) != document {
		t.Errorf("a document is written as %q", got)
	}
	for body, want := range map[string]string{
		document: "[1]",
		"\x07" + documentID + "\x03\x05\xc0\x2a\x00":                                       "42",
		"\x07" + documentID + "\x02\x05\x02{}\x02\x01\x05\x01i\x05\x01k\x00":               "{}",
		"\x07" + documentID + "\x00\x02\x01\x00":                                           "ReJSON-RL in version 0",
		"\x07" + documentID + "\x04\x05\x07\xa2\x61z\x01\x61a\xf6\x00":                     `{"z":1,"a":null}`,
		"\x07" + documentID + "\x04\x05\xc0\x01\x00":                                       "-18", // this CBOR is the text of an integer
		"\x07" + documentID + "\x04\x05\x01x\x00":                                          "malformed",
		"\x07" + documentID + "\x04\x05\x21\x98\x1f" + strings.Repeat("\xf4", 31) + "\x00": "over the limit",
		"\x07" + documentID + "\x05\x05\x01x\x00":                                          "ReJSON-RL in version 5",
		"\x07" + documentID + "\x03\x02\x01\x00":                                           "malformed",
		"\x07" + foreignFilterID + "\x04\x02\x01\x00":                                      "a Bloom filter of Redis",
	} {
		v, err := Decode(AppendFooter([]byte(body), 0, VersionRedis70), 100)
		if err == nil && (v.Type != TypeJSON || string(v.String) != want) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %+v, %v; want %s", body, v, err, want)
		}
	}
	for n := range len(document) {
		if _, err := Decode(AppendFooter([]byte(document[:n]), 0, VersionRedis70), 100); !errors.Is(err, ErrMalformed) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
}

func TestFilesNameEveryKeyThatTheyLack(t *testing.T) {
	long := bytes.Repeat([]byte("1"), StringPartSize+1)
	for format, want := range map[Format]string{
		{}:                     "filter 4 77; document 4194305 0; EOF",
		{Target: TargetRondo}:  "filter 4 77; document 4194305 0; EOF",
		{Target: TargetRedis8}: "refused; document 4194305 0; EOF",
		{SkipFilters: true}:    `The export has left out the Bloom filter "filter" of database 2.; document 4194305 0; EOF`,
		{SkipDocuments: true}:  `filter 4 77; The export has left out the JSON document "document" of database 0.; EOF`,
	} {
		var file bytes.Buffer
		var got []string
		w := NewFileWriter(&file, format)
		err := w.Module(Key{DB: 2, Name: []byte("filter"), ExpireAt: 77}, &Value{Type: TypeBloom, String: []byte("bits")})
		if errors.Is(err, ErrFilter) {
			got = append(got, "refused")
		}
		err = errors.Join(w.Module(Key{Name: []byte("document")}, &Value{Type: TypeJSON, String: long}), w.Close())
		for f := NewFile(bufio.NewReader(&file)); err == nil; {
			var r Record
			r, err = f.Next()
			if r.First && r.Last {
				got = append(got, fmt.Sprintf("%s %d %d", r.Key, len(r.Value.String), r.ExpiresAt))
			} else if err == nil {
				got = append(got, r.Notice)
			}
		}
		if got := strings.Join(append(got, err.Error()), "; "); got != want {
			t.Errorf("%+v: %s; want %s", format, got, want)
		}
	}
}

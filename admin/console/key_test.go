package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminhttp"
	"github.com/rondokv/rondo/resp"
)

func TestPreview(t *testing.T) {
	b := newRig(t, true).local()
	huge, many := strings.Repeat("v", maxReadBytes+1), strings.Fields(strings.Repeat("e ", 50))
	for i, tc := range []struct {
		write []string // without the key
		want  string   // type, length, text, rows and note
	}{
		{[]string{"EXISTS"}, "none -1  [] "},
		{[]string{"SET", "{\"é\":\"\\n\"}\n\x00\xff\u202e\\x41"}, `string 21 {"é":"\n"}` + "\n" + `\x00\xff\xe2\x80\xae\x5cx41 [] `},
		{[]string{"SET", huge}, "string 1048577 " + huge[:previewBytes] + " [] The first 2048 bytes are shown."},
		{[]string{"HSET", "a", "1", "b", huge[:999]}, "hash 2  [[a 1] [b " + huge[:cellBytes] + "…]] "},
		{[]string{"HSET", "a", huge}, "hash 1  [] The value is too large for a preview."},
		{[]string{"SADD", "a", "b"}, "set 2  [[a] [b]] "},
		{[]string{"ZADD", "1.5", "a", "-2", "b"}, "zset 2  [[b -2] [a 1.5]] "},
		{[]string{"RPUSH", "a", "b"}, "list 2  [[0 a] [1 b]] "},
		{append([]string{"RPUSH"}, many...), "[18 e] [19 e]] 20 of 50 elements are shown."},
		{[]string{"RPUSH", huge}, "list 1  [] The value is too large for a preview."},
		{[]string{"XADD", "1-1", "f", "v", "g", "w"}, "stream 1  [[1-1 f v g w]] "},
		{[]string{"JSON.SET", "$", `{"b": 1.0, "a": []}`}, `ReJSON-RL -1 {"b":1.0,"a":[]} [] `},
		{[]string{"JSON.SET", "$", `"` + huge[:3000] + `"`}, `"` + huge[:previewBytes-1] + " [] The first 2048 bytes are shown."},
		{[]string{"JSON.SET", "$", `"` + huge + `"`}, "ReJSON-RL -1  [] The value is too large for a preview."},
		{[]string{"BF.MADD", "a", "b"}, "[Number of items inserted 2] [Expansion rate 2]] "},
	} {
		key := fmt.Sprint("key", i)
		b.do(append([]string{tc.write[0], key}, tc.write[1:]...)...)
		k := b.find(0, key)
		if got := fmt.Sprintf("%s %d %s %v %s", k.Type, k.Length, k.Preview.Text, k.Preview.Rows, k.Preview.Note); !strings.HasSuffix(got, tc.want) {
			t.Errorf("%.20q: %.400q; want %.400q", tc.write, got, tc.want)
		}
	}
}

func TestPlaceOfKey(t *testing.T) {
	b := newRig(t, true).local()
	b.do("SELECT", "3")
	b.do("SET", "{foo}\x00\xff", "v", "EX", "10000")
	var o adminhttp.Overview
	b.read("overview", nil, &o)
	k := b.find(3, `{foo}\x00\xff`)
	if k.Slot != 12182 || k.Partition != 12182/256 || k.TTL <= 0 || k.TTL > 1e7 || k.Agreement != "agree" || len(o.Placement.Owners) != 64 ||
		k.Replicas[0].Node != o.Placement.Members[o.Placement.Owners[k.Partition][0]] {
		t.Errorf("%+v in %+v", k, o.Placement)
	}
	if k := b.find(0, `{foo}\x00\xff`); k.Type != "none" {
		t.Errorf("in another database: %+v", k)
	}
	if k := b.find(16, "k"); !strings.Contains(k.Refusal, "0 to 15") {
		t.Errorf("in a database that does not exist: %+v", k)
	}
	for _, body := range []map[string]any{{"db": -1}, {"db": 256}, {"key": 7}, {"key": strings.Repeat("k", maxBodyBytes)}} {
		if status, _ := b.ask("key", body); status != 400 {
			t.Errorf("%.20v: %d", body, status)
		}
	}
	for range maxLookups {
		b.console.lookups <- struct{}{}
	}
	if status, _ := b.ask("key", map[string]string{"key": "k"}); status != 429 {
		t.Errorf("while busy: %d", status)
	}
}

func TestAgreement(t *testing.T) {
	text := resp.BulkString
	latest := resp.Map(text("state"), text("alive"), text("type"), text("hash"))
	behind := resp.Map(text("state"), text("alive"), text("type"), text("none"), text("lag"), resp.Map(text("value"), resp.Int(-1)))
	dead := resp.Map(text("state"), text("dead"))
	for want, replicas := range map[string][]resp.Value{
		"agree hash": {latest, latest}, "differ hash": {behind, dead, latest}, "partial hash": {dead, latest}, "silent ": {dead, dead},
	} {
		if k := describeKey(resp.Map(text("home_replicas"), resp.Array(replicas...)), time.Time{}); k.Agreement+" "+k.Type != want {
			t.Errorf("want %s: %+v", want, k)
		}
	}
}

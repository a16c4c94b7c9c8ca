package adminhttp

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/consistency"
)

func (r *rig) usage(v visit) (u adminapi.KeyUsage) {
	r.t.Helper()
	for !u.Done {
		w := r.send(v, http.MethodGet, adminapi.UsagePath, nil)
		err := json.Unmarshal(w.Body.Bytes(), &u)
		if err != nil {
			r.t.Fatalf("%d: %s", w.Code, w.Body)
		}
	}
	return u
}

func (r *rig) memoryUsage(keys ...string) (sum int64) {
	for _, key := range keys {
		reply, _, _ := strings.Cut(r.do("MEMORY USAGE "+key), "\r")
		sum += must(strconv.ParseInt(reply[1:], 10, 64))
	}
	return sum
}

func TestUsageEqualsMemoryUsage(t *testing.T) {
	r := newRig(t, "")
	r.api.node.Server().SetLevels(consistency.Levels{}, []server.KeyspaceRule{{Prefix: "shop:"}, {Prefix: "unused:"}})
	r.do("SELECT 5")
	r.do("SET flushed v")
	r.do("FLUSHDB")
	r.do("SELECT 2")
	r.do("SET shop:long " + strings.Repeat("x", 40_000))
	r.do("SET shop:head " + strings.Repeat("x", 2000))
	r.do("SET deleted v")
	r.do("DEL deleted")
	r.do("HSET packed f v")
	for i := range 1000 {
		r.do(fmt.Sprint("ZADD shop:ranks ", i, " member", i))
	}
	shop, other := r.memoryUsage("shop:long", "shop:head", "shop:ranks"), r.memoryUsage("packed")
	want := []adminapi.DatabaseUsage{{DB: 2, Keys: 4, Bytes: shop + other, Prefixes: []adminapi.PrefixUsage{
		{Prefix: adminapi.Text("shop:"), Keys: 3, Bytes: shop}, {Prefix: adminapi.Text{}, Keys: 1, Bytes: other},
	}}}
	u := r.usage(visit{from: loopback})
	if !reflect.DeepEqual(u.Databases, want) {
		t.Errorf("got %+v, want %+v", u.Databases, want)
	}
	if len(u.Largest) != 4 || u.Largest[0].Type != "zset" || string(u.Largest[1].Key) != "shop:long" {
		t.Errorf("the largest keys are %+v", u.Largest)
	}
}

func TestUsageNeedsRights(t *testing.T) {
	r := newRig(t, "secret")
	r.do("MSET shop:1 v bank:1 v")
	r.do("MOVE bank:1 1")
	r.do("SET bank:2 v")
	r.do("ACL SETUSER shop on >pw db=0 ~shop:* +@read +info")
	r.do("ACL SETUSER app on >pw ~* +@read")
	for _, v := range []visit{{from: loopback}, {from: loopback, user: "app", password: "pw"}, {from: loopback, password: "secret", noHeader: true}} {
		if w := r.send(v, http.MethodGet, adminapi.UsagePath, nil); w.Code != http.StatusForbidden {
			t.Errorf("%+v: %d %s", v, w.Code, w.Body)
		}
	}
	limited := r.usage(visit{from: elsewhere, user: "shop", password: "pw"})
	if len(limited.Largest) != 1 || string(limited.Largest[0].Key) != "shop:1" || len(limited.Denied) != 1 || len(limited.Databases) != 1 {
		t.Errorf("shop sees %+v", limited)
	}
	if w := r.send(visit{from: elsewhere, user: "shop", password: "pw"}, http.MethodGet, adminapi.UsagePath+"?exact=1", nil); w.Code != http.StatusForbidden {
		t.Errorf("shop may read all keys: %d %s", w.Code, w.Body)
	}
	if all := r.usage(visit{from: elsewhere, password: "secret"}); len(all.Largest) != 3 || len(all.Denied) != 0 {
		t.Errorf("the default user sees %+v", all)
	}
}

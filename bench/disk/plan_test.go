package disk

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
)

func TestPlan(t *testing.T) {
	for _, tc := range []struct {
		run    Run
		memory int64
		only   string
		want   string // name=operations of each cell
	}{
		{Base, 400, "", "load=6000000 uniform/get/1=250000 uniform/set/1=4000000 uniform/get/16=500000 uniform/set/16=4000000"},
		{Base, 100, "set/1 16/GET", "load=1500000 uniform/set/1=1000000 uniform/get/16=125000"},
		{Cold, 400, "load", "load=6000000"},
		{Matrix, 400, "10kb/zipfian/set/16", "3x/10kb/load=122688 3x/10kb/zipfian/set/16=395284 10x/10kb/load=408960 10x/10kb/zipfian/set/16=395284"},
		{Latency, 116, "", "10x/100b/load=10485760 10x/100b/uniform/mix/1=600000"},
	} {
		o := DefaultOptions()
		o.Run, o.Memory, o.Only = tc.run, tc.memory*mb, strings.Fields(tc.only)
		var got []string
		for _, set := range o.scaled().plan() {
			for _, c := range set.Cells {
				got = append(got, fmt.Sprintf("%s=%d", c.name(), c.Operations))
			}
		}
		if got := strings.Join(got, " "); got != tc.want {
			t.Errorf("%s, %d MB, only %q:\n got %s\nwant %s", tc.run, tc.memory, tc.only, got, tc.want)
		}
	}
}

func TestKvrocksScalesWithMemory(t *testing.T) {
	o := DefaultOptions()
	o.Kvrocks, o.Memory = "kvrocks", 100*mb
	if got := strings.Join(o.scaled().servers()[0].Args, " "); !strings.Contains(got, "block_cache_size 60 --rocksdb.write_buffer_size 16") {
		t.Error(got)
	}
}

func TestCheck(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("measuring needs Linux")
	}
	for want, change := range map[string]func(*Options){
		"base, matrix":  func(o *Options) { o.Run = "warm" },
		"uniform/get/1": func(o *Options) { o.Only = []string{"hget"} },
		"name=value":    func(o *Options) { o.Set = []string{"cache.rows"} },
		"value-sizes":   func(o *Options) { o.ValueSizes = []int{4} },
		"find Kvrocks":  func(o *Options) { o.Kvrocks = "/no/such/kvrocks" },
		"disk space":    func(o *Options) { o.Keys = 1e12 },
	} {
		o := DefaultOptions()
		o.Rondo = os.Args[0]
		change(&o)
		if err := o.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

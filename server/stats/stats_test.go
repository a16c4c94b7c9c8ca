package stats

import (
	"fmt"
	"testing"
	"time"
)

func TestHumanBytes(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0B", 200: "200B", 1023: "1023B", 1024: "1.00K", 916280: "894.80K", 12177408: "11.61M", 25276514304: "23.54G", 1 << 62: "4096.00P",
	} {
		if got := HumanBytes(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
}

// A value with line breaks cannot look like another field.
func TestInfoWriterKeepsToOneLine(t *testing.T) {
	var w InfoWriter
	w.Section("A")
	w.Text("x", "1\r\nrole:slave")
	w.Section("B")
	w.Bool("y", true)
	w.Bytes("z", 2048)
	want := "# A\r\nx:1  role:slave\r\n\r\n# B\r\ny:1\r\nz:2048\r\nz_human:2.00K\r\n"
	if got := w.String(); got != want {
		t.Errorf("got %q", got)
	}
}

func TestRates(t *testing.T) {
	var r Rates
	second := int64(time.Second)
	r.Sample(second, Totals{Commands: 100})
	r.Sample(3*second, Totals{Commands: 300, BytesIn: 2048, BytesOut: 10})
	if f := r.Figures(); f != (PerSecond{Commands: 100, BytesIn: 1024, BytesOut: 5}) {
		t.Errorf("rates %+v", f)
	}
	r.Sample(4*second, Totals{}) // CONFIG RESETSTAT
	if f := r.Figures(); f.Commands != 0 {
		t.Errorf("after a reset %+v", f)
	}
	r.Sample(4*second, Totals{Commands: 5}) // no time has passed, so there must be no division by it
	if f := r.Figures(); f.Commands != 0 {
		t.Errorf("without time %+v", f)
	}
}

func TestErrorStatsAreBounded(t *testing.T) {
	var e Errors
	for i := range 2 * maxErrorCodes {
		e.Add(fmt.Sprintf("CODE%03d words", i))
		e.Add("ERR words")
	}
	all := e.All()
	if len(all) != maxErrorCodes {
		t.Errorf("%d codes", len(all))
	}
	if last := all[len(all)-1]; last.Code != "ERR" || last.Count != 2*maxErrorCodes {
		t.Errorf("last %+v", last)
	}
	e.Reset()
	if len(e.All()) != 0 {
		t.Error("not reset")
	}
}

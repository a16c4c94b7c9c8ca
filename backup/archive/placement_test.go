package archive

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

type lists = [][]object.NodeID

var (
	sixNodes = []object.NodeID{1, 2, 3, 4, 5, 6}
	byRack   = lists{{1, 3, 5}, {6, 4, 2}, {1, 4, 6}, {5, 3, 1}} // the racks are 1 and 2, 3 and 4, 5 and 6
	unracked = lists{{1, 2, 3}, {4, 5, 6}}
)

// runPlaced is run for nodes that note a placement.
func runPlaced(p Period, epoch uint64, l lists, nodes ...*Report) {
	for _, r := range nodes {
		r.Place(p.From, NewPlacement(epoch, l))
		r.Place(p.To, NewPlacement(epoch, l))
		run(p, sixNodes, r)
	}
}

func sixReports() (all []*Report) {
	for _, id := range sixNodes {
		all = append(all, NewReport("", id))
	}
	runPlaced(Period{100, 200}, 1, byRack, all...)
	return all
}

func TestCompleteByReplicaSet(t *testing.T) {
	outage, later := Period{201, 300}, Period{310, 400}
	for name, test := range map[string]struct {
		story func(r []*Report)
		want  []Period
	}{
		"a rack is down":        {func(r []*Report) { runPlaced(outage, 1, byRack, r[:4]...) }, []Period{{100, 300}}},
		"two replicas are down": {func(r []*Report) { runPlaced(outage, 1, byRack, r[1], r[2], r[3], r[5]) }, []Period{{100, 200}}},
		"a new ring joins the silent nodes": {func(r []*Report) {
			runPlaced(outage, 1, byRack, r[:4]...)
			runPlaced(later, 2, slices.Concat(byRack, unracked), r[:4]...)
		}, []Period{{100, 299}}},
		"one node has seen that ring": {func(r []*Report) {
			runPlaced(Period{201, 400}, 1, byRack, r[:3]...)
			runPlaced(outage, 1, byRack, r[3])
			runPlaced(later, 2, unracked, r[3])
		}, []Period{{100, 299}}},
		"the silent nodes lose their partitions": {func(r []*Report) {
			runPlaced(outage, 1, byRack, r[:4]...)
			runPlaced(later, 4, lists{{1, 2, 3}, {2, 3, 4}}, r[:4]...)
		}, []Period{{100, 400}}},
		"all have missed a ring": {func(r []*Report) {
			runPlaced(outage, 1, byRack, r[:4]...)
			runPlaced(later, 9, byRack, r[:4]...)
		}, []Period{{100, 300}, {310, 400}}},
		"a node runs release 0.7 for a while": {func(r []*Report) {
			r[0].Placements, r[0].PlacedSince = nil, 0
			run(outage, sixNodes, r[0])
			runPlaced(outage, 1, byRack, r[1:4]...)
			runPlaced(later, 1, byRack, r[:4]...)
		}, []Period{{100, 200}, {310, 400}}},
		"a placement is malformed": {func(r []*Report) {
			runPlaced(outage, 1, byRack, r[:4]...)
			r[0].Placements[0].Sets = []byte{3, 0, 9}
		}, []Period{{100, 200}}},
	} {
		reports := sixReports()
		test.story(reports)
		if got := NewTimeline(reports).Complete; !slices.Equal(got, test.want) {
			t.Errorf("%s: %v; want %v", name, got, test.want)
		}
	}
}

func TestTrimKeepsNeededPlacements(t *testing.T) {
	r := sixReports()
	runPlaced(Period{201, 300}, 2, unracked, r...)
	runPlaced(Period{301, 400}, 3, byRack, r...)
	runPlaced(Period{401, 500}, 3, byRack, r[:4]...)
	runPlaced(Period{501, 600}, 4, byRack[:2], r[:4]...)
	before := NewTimeline(r)
	for _, report := range r {
		report.Trim(before)
	}
	if got := NewTimeline(r).Complete; !slices.Equal(got, []Period{{100, 600}}) || len(r[0].Placements) != 2 {
		t.Errorf("%v is complete, with the placements %v", got, r[0].Placements)
	}
}

func TestNewsExtendsReports(t *testing.T) {
	r := sixReports()
	runPlaced(Period{201, 300}, 1, byRack, r[0])
	var told, heard News
	for _, id := range sixNodes[1:4] {
		told.Note(id, Period{100, 240 + 10*object.HLC(id)})
	}
	if err := heard.Merge(told.Append(nil, sixNodes)); err != nil || heard.Merge([]byte("short")) == nil {
		t.Fatal(err)
	}
	if got := NewTimeline(heard.Update(r)).Complete; !slices.Equal(got, []Period{{100, 260}}) || r[1].Until() != 200 {
		t.Errorf("%v is complete", got)
	}
}

func TestFormerMemberWithoutReport(t *testing.T) {
	r := NewReport("", 1)
	r.Rely(second(0, 100), 2, 7)
	line := NewTimeline([]*Report{r})
	if early, late := line.Counts(second(0, 105)), line.Counts(second(0, 200)); early[2] != 7 || len(late) > 0 {
		t.Errorf("the counts are %v and %v", early, late)
	}
}

// For every set of listed segments and every replay, the finder agrees with Choose.
func TestGapFinderAgreesWithChoose(t *testing.T) {
	counts := map[object.NodeID]uint64{1: 5}
	for present := range 1 << 6 {
		var listed []Segment
		finder := GapFinder{Node: 1, Next: 1}
		for n := uint64(1); n <= 6; n++ {
			if s := (Segment{Node: 1, Number: n, Earlier: object.HLC(10 * n), Until: object.HLC(10 * n)}); present>>(n-1)&1 == 1 {
				listed = append(listed, s)
				finder.Add(s, false)
			}
		}
		gaps := finder.End(5)
		for from := object.HLC(5); from < 70; from += 5 {
			for to := from; to < 70; to += 5 {
				_, err := Choose(listed, counts, Period{from, to})
				if slices.ContainsFunc(gaps, func(g Gap) bool { return g.Affects(counts, Period{from, to}) }) != (err != nil) {
					t.Fatalf("of %06b, from %d to %d: the gaps are %+v, and Choose says %v", present, from, to, gaps, err)
				}
			}
		}
	}
}

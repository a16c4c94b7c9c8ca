package repository

import (
	"context"
	"slices"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
)

// Coverage describes the newest range of a cluster.
type Coverage struct {
	Until      object.HLC // its end, or the time of its backup if no later time is reported yet; 0 if there is no range
	Restorable object.HLC // the newest time that a restore accepts; 0 if there is none
	Growing    bool       // see Archive
}

// Survey is what a node has read of its cluster's archive. It does not change.
type Survey struct {
	// Timeline has the reports as they were read.
	Timeline *archive.Timeline
	// Lost is for Report.Lose. It has the node's own missing or damaged segments that the newest backup replays.
	Lost []archive.Period

	reports []*archive.Report
	backups []Backup
}

// Survey reads the records and reports of a cluster, and lists the last page of the node's own segments. own is the node's uploaded report.
func (r *Repository) Survey(ctx context.Context, own *archive.Report) (*Survey, error) {
	marked, err := r.marks(ctx)
	if err != nil {
		return nil, err
	}
	backups, err := r.listWith(ctx, marked)
	if err != nil {
		return nil, err
	}
	all, _, err := r.archivesIn(ctx, reportsDir+"/"+ringDir(own.Ring), nil)
	if err != nil {
		return nil, err
	}
	s := &Survey{backups: slices.DeleteFunc(backups, func(b Backup) bool { return b.Ring != own.Ring || b.Taken.To == 0 || b.Damage != "" })}
	for _, a := range all {
		s.reports = a.reports
	}
	s.Timeline = archive.NewTimeline(s.with(own))
	if n := len(s.backups); n > 0 && !s.Timeline.BeganAfter(s.backups[n-1].Taken) { // a prune keeps no segments for an earlier backup
		s.Lost, err = r.lost(ctx, own, s.Timeline.ReplayFrom(s.backups[n-1].Taken), marked)
	}
	return s, err
}

// with returns the reports, with a newer report of one node.
func (s *Survey) with(own *archive.Report) []*archive.Report {
	return append(slices.DeleteFunc(slices.Clone(s.reports), func(r *archive.Report) bool { return r.Node == own.Node }), own)
}

// lost returns the cuts of a node's unusable segments, unless they are all before from.
func (r *Repository) lost(ctx context.Context, own *archive.Report, from object.HLC, marked map[string]bool) (lost []archive.Period, _ error) {
	if own.Latest < from {
		return nil, nil
	}
	st := stream{r, own.Ring, own.Node, own.Segments[own.Node]}
	first := max(st.count, pageKeys/2) - pageKeys/2 + 1 // half a page leaves space for repeated and later uploads
	gaps, err := st.gaps(ctx, first, marked)
	if err != nil {
		return nil, err
	}
	damaged, err := r.markedSegments(ctx, own.Ring, marked)
	for _, s := range damaged {
		if s.Node != own.Node || s.Number >= first || err != nil {
			continue
		}
		gap := archive.Gap{MissingError: archive.MissingError{Until: s.Until}, Latest: archive.Forever}
		err = st.listOnce(ctx, s.Number+1, func(next archive.Segment) error {
			gap.Latest = next.Earlier
			return errEnough
		})
		gaps = append(gaps, gap)
	}
	for _, g := range gaps {
		if g.Latest >= from && g.Number <= st.count {
			lost = append(lost, archive.Period{From: g.Until, To: min(g.Latest, own.Latest)})
		}
	}
	return lost, err
}

// Coverage judges the survey, together with the node's uploaded report and the news since. It sends no request.
func (s *Survey) Coverage(own *archive.Report, news *archive.News) (c Coverage) {
	t := archive.NewTimeline(news.Update(s.with(own)))
	for _, b := range s.backups {
		if t.MayGrow(b.Taken) { // its range may not be reported yet
			c.Growing, c.Until = true, max(c.Until, b.Taken.From)
		}
		if p, ok := t.Extends(b.Taken); ok {
			end := max(t.BeforeLoss(p), b.Taken.From)
			if c.Until = max(c.Until, end); end > b.Taken.To {
				c.Restorable = max(c.Restorable, end)
			}
		}
	}
	return c
}

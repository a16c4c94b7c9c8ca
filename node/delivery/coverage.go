package delivery

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/stdx"
)

// ArchiveStatus describes the continuous backup, as one node sees it.
type ArchiveStatus struct {
	// Until is how far the repository knows this node's writes to be archived. It is at least the time at which this life's uploads began.
	Until object.HLC
	// Restorable is the newest time to which the whole cluster can be restored; 0 if the node knows of none.
	Restorable object.HLC
	// Baseless says that no backup has begun a range. Ended says that the newest range takes no more writes.
	Baseless, Ended bool
	// Pending says that the node knows of no restorable time since the setting was turned on.
	Pending bool
	// Failure is the error of the latest upload, or nil.
	Failure error
}

// Status does not wait for the repository.
func (a *Archive) Status() ArchiveStatus {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := ArchiveStatus{Until: a.published, Failure: a.uploadErr}
	if c := a.coverage; c != nil {
		s.Restorable = c.Restorable
		s.Ended = c.Until < a.report.Dropped || !c.Growing && c.Until != 0 // the other replicas may have kept what this node has dropped
		s.Baseless = !c.Growing && !s.Ended
	}
	s.Pending = s.Restorable <= a.onAt
	return s
}

// BackedUp says that a backup has finished, which may have begun a range. It does not block.
func (a *Archive) BackedUp() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.Core != nil {
		now := a.Now()
		a.news.Wrote, a.news.Changed = max(a.news.Wrote, now), max(a.news.Changed+1, now)
	}
	notify(a.backedUp)
}

const (
	// newsPause is the time between two exchanges of news.
	newsPause = time.Second
	// surveyPause is the time between two surveys that nothing has called for, in a cluster of up to three nodes.
	surveyPause = 10 * time.Minute
	// causedSurveyPause replaces it after a ring change or a failure.
	causedSurveyPause = time.Minute
)

// watcher is the state of watchCoverage.
type watcher struct {
	survey   *repository.Survey // nil until one has succeeded
	growing  bool               // by the survey alone
	cause    surveyCause        // at the start of the survey
	asked    time.Time          // when the latest survey ended, even in failure
	patience time.Duration      // the least time from then to a repeated survey
}

// surveyCause has the facts whose change calls for a survey.
type surveyCause struct {
	changed   object.HLC // see archive.News
	epoch     uint64
	recovered int // see Archive
}

// watchCoverage follows the state of the newest range, which no node knows by itself.
func (a *Archive) watchCoverage(ctx context.Context) {
	var w watcher
	for {
		select {
		case <-time.After(newsPause * time.Duration(1+len(a.Core.Ring().Members())/16)):
		case <-a.backedUp:
		case <-ctx.Done():
			return
		}
		a.watch(ctx, &w)
	}
}

// watch updates the coverage. The news only moves the end of the range. Whether the range grows is decided by the repository alone.
func (a *Archive) watch(ctx context.Context, w *watcher) {
	a.mu.Lock()
	repo, own, news := a.opened, a.uploaded, archive.News{Vouched: maps.Clone(a.news.Vouched)}
	cause := surveyCause{a.news.Changed, a.placement.Epoch, a.recovered}
	a.mu.Unlock()
	if own == nil {
		return
	}
	var c repository.Coverage
	if w.survey != nil {
		c = w.survey.Coverage(own, &news)
	}
	pause := surveyPause
	if cause != w.cause {
		pause = causedSurveyPause
	}
	scale := time.Duration(1 + len(a.Core.Ring().Members())/4) // a survey reads all reports
	waited, doubted := time.Since(w.asked)/scale, w.survey == nil || c.Growing != w.growing
	if cause.changed != w.cause.changed || waited >= pause || waited >= w.patience && doubted {
		survey, err := repo.Survey(ctx, own)
		w.asked, w.cause.changed = time.Now(), cause.changed
		w.patience = backoff.Doubling[time.Duration]{First: newsPause, Longest: surveyPause}.Next(w.patience)
		if err != nil { // the uploads report an outage
			w.cause.recovered = -1 // so the survey is repeated
			return
		}
		own = a.learn(ctx, survey)
		w.survey, w.cause, w.growing = survey, cause, survey.Coverage(own, new(archive.News)).Growing
		if c = survey.Coverage(own, &news); c.Growing == w.growing {
			w.patience = 0
		}
	}
	if c.Growing = w.growing; w.survey != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.coverage = &c
	}
}

// learn applies a survey to the report, and returns the uploaded report.
func (a *Archive) learn(ctx context.Context, s *repository.Survey) *archive.Report {
	a.mu.Lock()
	a.report.Trim(s.Timeline)
	lost := a.report.Lose(s.Lost)
	a.mu.Unlock()
	if lost {
		a.Log.Error("files of the continuous backup are missing or damaged, so the times before the next backup may not be restorable: run rondo backup verify")
		if err := a.publish(ctx); err != nil {
			a.fail(err)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.uploaded
}

// newsMark begins a question with news. No reader of the outbox has this number.
//
//	question, answer = 0xff | hash of backup.to u64 | archive.News
const newsMark = 0xff

// spreadNews exchanges news with random members, until ctx ends.
func (a *Archive) spreadNews(ctx context.Context) {
	for self := a.current().Node; stdx.Sleep(ctx, newsPause) == nil; {
		members := a.Core.Ring().Members()
		if len(members) < 2 {
			continue
		}
		i := rand.IntN(len(members) - 1)
		if object.NodeID(members[i].ID) == self {
			i = len(members) - 1
		}
		if answer, err := a.Asks.Ask(object.NodeID(members[i].ID), ask.Outbox, a.tell(), newsPause); err == nil {
			_ = a.hear(answer) // another member will answer
		}
	}
}

// Answer is outbox.Outbox.Answer, and also answers news.
func (a *Archive) Answer(from object.NodeID, question []byte) ([]byte, error) {
	if len(question) == 0 || question[0] != newsMark {
		return a.box.Answer(from, question)
	}
	if err := a.hear(question); err != nil {
		return nil, err
	}
	return a.tell(), nil
}

func (a *Archive) tell() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.news.Append(binary.BigEndian.AppendUint64([]byte{newsMark}, a.position&positionLocation), a.members)
}

func (a *Archive) hear(message []byte) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(message) < 9 || binary.BigEndian.Uint64(message[1:]) != a.position&positionLocation {
		return errors.New("the node has another backup.to")
	}
	return a.news.Merge(message[9:])
}

package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// publishRetry is the pause between attempts to apply an edited configuration.
const publishRetry = time.Second

// trackEdits begins to look for edits of the configuration. REQUIRES: as newConfigEdits.
func (s *settings) trackEdits(load func(name string) ([]byte, error), save func(name string, state []byte) error) error {
	if s.own().RecoverAccess {
		return save(configState, nil) // neither a temporary password nor the return to the usual one is an edit
	}
	state, err := load(configState)
	if err != nil {
		s.log.Warn("changes of the configuration since the last start do not replace the values of commands", "reason", err)
	}
	s.edits, err = newConfigEdits(s.own(), s.settingsOptions, state, func(state []byte) error { return save(configState, state) })
	return err
}

// publishEdits applies the edited values on all nodes, as commands would. A refused value does not hold back the others.
func (s *settings) publishEdits() error {
	if s.edits == nil || len(s.edits.unpublished()) == 0 {
		return nil
	}
	var done []string
	var refused error
	err := s.records.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		done, refused = nil, nil
		for record, values := range s.edits.unpublished() {
			if v := values[0]; v.user != nil {
				putUserParts(edits, seen, values)
			} else if err := s.checkRingValue(v.row, v.text); err != nil {
				refused = errors.Join(refused, fmt.Errorf("%s: %w", record, err))
				continue
			} else {
				edits.Put(seen, catalog.Settings, record, v.text)
			}
			done = append(done, record)
		}
		return edits, nil
	})
	if err != nil {
		return err
	}
	s.edits.published(done)
	for _, record := range done {
		s.log.Info("a changed value of the configuration replaces the value of a command on all nodes", "name", record)
	}
	return refused
}

// editPublisher repeats settings.publishEdits until it succeeds. The zero value is ready.
type editPublisher struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// start makes the first attempt before it returns, so that the first client meets no old password.
func (p *editPublisher) start(ctx context.Context, s *settings) {
	err := s.publishEdits()
	if err == nil {
		return
	}
	s.log.Warn("a changed value of the configuration is not applied yet", "reason", err)
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	p.running.Go(func() {
		for err != nil {
			if sleep.For(ctx, publishRetry) != nil {
				return
			}
			err = s.publishEdits()
		}
	})
}

func (p *editPublisher) close() {
	if p.cancel != nil {
		p.cancel()
	}
	p.running.Wait()
}

package endpoint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

// ErrCutOff means that a server is a replica that gets no changes from its master. It still serves its old data, also to its own replicas.
var ErrCutOff = errors.New("it is a replica that has lost its master")

// CutOff reports whether the server is a replica whose link to its master is down.
func (i Info) CutOff() bool { return i["master_link_status"] == "down" }

// CheckMaster returns ErrCutOff if a shard is a replica whose link to its master is down.
func (s *Server) CheckMaster(ctx context.Context) error {
	for _, shard := range s.shards {
		_, err := shard.replication(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// AwaitMaster returns when each shard that is a replica has heard from its master after the call, or with ErrCutOff. A replica notices
// a silent master only after a minute, so a link that is up proves nothing. A master pings its replicas every 10 seconds.
func (s *Server) AwaitMaster(ctx context.Context, waiting func()) error {
	const silence = "master_last_io_seconds_ago"
	began := time.Now()
	for _, shard := range s.shards {
		for {
			waited := time.Since(began)
			info, err := shard.replication(ctx)
			if err != nil {
				return err
			}
			if info[silence] == "" || time.Duration(info.Int(silence)+1)*time.Second <= waited { // the seconds are rounded
				break
			}
			if waited > patience {
				return shard.cutOff()
			}
			waiting()
			if err := stdx.Sleep(ctx, 100*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s Shard) replication(ctx context.Context) (Info, error) {
	if s.rondo {
		return Info{}, nil
	}
	info, err := ReadInfo(ctx, s.Client(0), "replication")
	if info.CutOff() {
		err = s.cutOff()
	}
	return info, err
}

func (s Shard) cutOff() error {
	return fmt.Errorf("%s may lack recent writes, because %w\nrepair its link or name the master, and run the command again; "+
		"if the master is gone for good, first run REPLICAOF NO ONE on the replica", s.Endpoint.Addr, ErrCutOff)
}

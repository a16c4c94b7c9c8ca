package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// uploadSilence is how long a node may give no answer before the command stops waiting for it. An upload may take hours, and outlive a
// short stall.
const uploadSilence = 15 * time.Second

// followUpload follows a backup to a repository to its end. p and body are the reply that began it.
func (o *adminFlags) followUpload(ctx context.Context, p *adminapi.BackupStatus, body []byte) error {
	line := newProgressLine(o.p.err)
	defer line.end()
	name, to, heard := p.Name, p.To, time.Now()
	unknown := func(err error) error {
		return fmt.Errorf("%w\nthe result of the backup %s is unknown: rondo backup list %s shows whether it is finished", err, name, to)
	}
	for {
		text, running := backupProgress(p)
		silent := !p.Finished && slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Silent })
		if !running && (!silent || time.Since(heard) > uploadSilence) {
			break
		}
		step, figures, _ := strings.Cut(text, ": ")
		line.show(step, figures)
		if pause(ctx) != nil {
			return fmt.Errorf("interrupted, but the backup %s goes on: rondo backup list %s shows when it is finished", name, to)
		}
		next, nextBody, err := decode[adminapi.BackupStatus](o.client().Get(ctx, "/admin/backup?name="+url.QueryEscape(name)))
		switch {
		case err != nil && time.Since(heard) > uploadSilence:
			return unknown(err)
		case err != nil:
		case next.ID != p.ID:
			return unknown(errors.New("the node was restarted, or has begun another backup"))
		default:
			if p, body = next, nextBody; slices.ContainsFunc(p.Nodes, adminapi.NodeBackup.InProgress) {
				heard = time.Now()
			}
		}
	}
	line.end()
	p.To = to
	return errors.Join(o.print(body, uploadTable(p, o.nodeNames(ctx))), uploadError(p))
}

func uploadTable(p *adminapi.BackupStatus, names map[string]string) string {
	table := "NODE\tCLIENTS\tSTATE\tSIZE\tUPLOADED\tNAME\n"
	for _, l := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\n", l.Node, l.Client, l.Stage, megabytes(uint64(l.All)), megabytes(uint64(l.Uploaded)), orDash(names[l.Node]))
	}
	for _, l := range p.Missing {
		table += fmt.Sprintf("%s\t%s\tMISSING\t-\t-\t%s\n", l.Node, orDash(l.Client), orDash(names[l.Node]))
	}
	if !p.Finished {
		return aligned(table)
	}
	return aligned(table) + fmt.Sprintf("The backup %s is finished in %s.\n", p.Name, p.To)
}

// uploadError returns nil if the repository has a finished backup of all members.
func uploadError(p *adminapi.BackupStatus) error {
	if p.Finished {
		return backupError(&adminapi.BackupStatus{Missing: p.Missing})
	}
	errs := []error{fmt.Errorf("the backup %s is unfinished, and cannot be restored. The next backup reuses the uploaded files", p.Name)}
	for _, l := range p.Nodes {
		if l.Stage != adminapi.BackupDone {
			errs = append(errs, fmt.Errorf("node %s (%s): %s", l.Node, l.Client, l.Error))
		}
	}
	return errors.Join(errs...)
}

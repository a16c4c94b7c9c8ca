package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/merge"
	"github.com/rondokv/rondo/backup/moment"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/extract"
)

// backupReader holds the flags of a command that reads the keys of a backup.
type backupReader struct {
	p        cli.Process
	names    []string // one name in a repository, or the directories of a local backup
	location string
	at       *time.Time // see bindAt; nil: only the backup
	options  extract.Options
	// currentAt is the time that --at latest must reach, because the keys will replace the writes until then. It is zero if they replace nothing.
	currentAt time.Time

	point repository.Point // that --at stands for; set by read
}

func (r *backupReader) bind(cmd *cobra.Command) {
	cli.BindAt(cmd, &r.at)
	bindSelection(cmd, &r.options.Keys)
	cmd.Flags().StringVar(&r.options.TempDir, "temp-dir", "", "directory with space for one unencrypted copy of the backup's data (default: TMPDIR, or /tmp)")
	conf.BindSome(cmd.Flags(), isRepositorySetting)
	cmd.Flags().SortFlags = false
}

// read calls use with the open backup, and then deletes its temporary files.
func (r *backupReader) read(cmd *cobra.Command, progress *cli.ProgressLine, use func(*extract.Backup) error) (err error) {
	o := r.options
	if o.Members, err = r.members(cmd, progress, &o.Replay); err != nil {
		return err
	}
	m := o.Members[0].Manifest
	progress.Say(fmt.Sprintf("Reading the backup %s, made at %s.", m.Name, m.Began.UTC().Format(time.RFC3339)))
	if r.at != nil {
		progress.Say(cli.ReplayText(*r.at, r.point.Time()))
	}
	o.Version = version()
	o.Warn = func(text string) { progress.Say("Warning: " + text + ".") }
	for _, text := range r.point.Warnings {
		o.Warn(text)
	}
	o.Progress = func(done, all int64) { progress.Show("unpacking", cli.Percent(done, all)) }
	b, err := extract.Open(cmd.Context(), o)
	if err != nil {
		return orInterrupted(cmd, err)
	}
	err = use(b)
	return errors.Join(orInterrupted(cmd, err), b.Close())
}

// noMatch is the error for a selection without keys, which is probably misspelt.
func (r *backupReader) noMatch() error {
	when := ""
	if r.at != nil {
		when = " at " + moment.Format(r.point.Time())
	}
	if r.options.Keys.All() {
		return fmt.Errorf("the backup has no keys%s, or all its keys have expired", when)
	}
	return fmt.Errorf("no key of the backup matches %s%s, or all such keys have expired", r.options.Keys, when)
}

func orInterrupted(cmd *cobra.Command, err error) error {
	if err != nil && cmd.Context().Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

// chosen reports whether the flags name a backup or a time.
func (r *backupReader) chosen() bool { return len(r.names) > 0 || r.at != nil }

// isLocal reports whether the names are the directories of a local backup.
func (r *backupReader) isLocal() bool {
	return len(r.names) > 1 || strings.ContainsRune(cmp.Or(r.names...), os.PathSeparator)
}

// members returns the members of the backup. With --at, it also sets replay.
func (r *backupReader) members(cmd *cobra.Command, progress *cli.ProgressLine, replay *merge.Replay) ([]merge.Member, error) {
	name := cmp.Or(r.names...)
	switch local := r.isLocal(); {
	case slices.Contains(r.names, ""):
		return nil, errors.New("the name of the backup is empty: give a name, such as latest")
	case local && (repository.IsS3(name) || repository.Exists(name)):
		return nil, fmt.Errorf("%s is a repository: give it with --from, and name a backup, such as latest", name)
	case local && r.location != "":
		return nil, errors.New("with --from, name one backup of that repository. The directories of a local backup need no --from")
	case local && r.at != nil:
		return nil, errors.New("--at needs a repository, because a local backup has no later writes")
	case local:
		return localMembers(r.names)
	}
	l, err := r.p.LocationSettings(cmd, r.location != "")
	if err != nil {
		return nil, err
	}
	location := cmp.Or(r.location, l.BackupTo)
	if location == "" && r.at != nil {
		return nil, errors.New("name the repository with --from, or give a --config that sets backup.to")
	} else if location == "" {
		return nil, fmt.Errorf("name the repository with --from, or give a --config that sets backup.to. For a local backup, write its directory as ./%s", name)
	}
	repo, err := repository.Open(cmd.Context(), location, repository.OptionsOf(l.Config, r.p.Env))
	if err != nil {
		return nil, err
	}
	b, err := r.find(cmd.Context(), repo, name, progress)
	if err == nil && r.at != nil {
		*replay, err = merge.RemoteReplay(cmd.Context(), repo, b, r.point)
	}
	if err != nil {
		return nil, orInterrupted(cmd, err)
	}
	return merge.Remote(cmd.Context(), repo, b)
}

// find returns the backup. With --at, it also sets the point.
func (r *backupReader) find(ctx context.Context, repo *repository.Repository, name string, progress *cli.ProgressLine) (b repository.Backup, err error) {
	if r.at == nil {
		return repo.Find(ctx, name)
	}
	look := func() (time.Time, error) {
		b, r.point, err = repo.FindAt(ctx, repository.Query{At: *r.at, Name: name})
		return r.point.Time(), err
	}
	if !r.at.IsZero() || r.currentAt.IsZero() {
		_, err = look()
		return b, err
	}
	progress.Show("waiting", "for the last writes to be uploaded")
	err = moment.AwaitEnd(ctx, r.currentAt, adminapi.LatestTimeout, look)
	return b, err
}

func localMembers(dirs []string) (members []merge.Member, err error) {
	for _, dir := range dirs {
		m, err := merge.Local(dir)
		if err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	return members, nil
}

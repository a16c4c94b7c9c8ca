package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/moment"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/datatype/object"
)

// backupRow is a backup in the JSON of rondo backup.
type backupRow struct {
	Name    string      `json:"name"`
	ID      string      `json:"id"`
	Began   time.Time   `json:"began"`
	Cluster string      `json:"cluster"`
	Ring    string      `json:"ring"`
	Line    string      `json:"line"`
	State   string      `json:"state"`
	Damage  string      `json:"damage,omitempty"`
	Bytes   int64       `json:"bytes"`
	Members []memberRow `json:"members"`
	Missing []memberRow `json:"missing"`

	PublicKeys []string `json:"public_keys,omitempty"`

	Restorable []rangeRow `json:"restorable,omitzero"`
	Flushes    []flushRow `json:"flushes,omitzero"`
}

type rangeRow struct {
	From string `json:"from"`
	To   string `json:"to"`
}

type flushRow struct {
	At        string   `json:"at"`
	Databases []int    `json:"databases"`
	Users     []string `json:"users,omitempty"`
}

type memberRow struct {
	Node   string `json:"node"`
	Client string `json:"client"`
	Bytes  int64  `json:"bytes"`
}

func backupRows(all []repository.Backup) []backupRow {
	rows := []backupRow{}
	for _, b := range all {
		rows = append(rows, backupRow{Name: b.Name, ID: b.ID, Began: b.Began, Cluster: b.Cluster, Ring: b.Ring, Line: b.Line, State: backupState(b), Damage: b.Damage,
			Bytes: b.Bytes(), Members: memberRows(b.Members), Missing: memberRows(b.Missing), PublicKeys: b.PublicKeys})
	}
	return rows
}

func memberRows(all []repository.Member) []memberRow {
	rows := []memberRow{}
	for _, m := range all {
		rows = append(rows, memberRow{Node: member.HexID(m.Node), Client: m.Client, Bytes: m.Bytes})
	}
	return rows
}

func backupState(b repository.Backup) string {
	switch {
	case b.Damage != "":
		return "damaged"
	case b.Finished:
		return "finished"
	case b.Running:
		return "running"
	}
	return "unfinished"
}

// backupsTable is empty if there are no backups.
func backupsTable(all []repository.Backup) string {
	if len(all) == 0 {
		return ""
	}
	table := "NAME\tID\tBEGAN (UTC)\tCLUSTER\tNODES\tSIZE\tSTATE"
	if slices.ContainsFunc(all, repository.Backup.Encrypted) {
		table += "\tENCRYPTED FOR"
	}
	for _, b := range all {
		size := "-"
		if b.Finished {
			size = humanize.IBytes(uint64(b.Bytes()))
		}
		table += fmt.Sprintf("\n%s\t%s\t%s\t%s\t%d of %d\t%s\t%s", b.Name, b.ID, b.Began.UTC().Format(time.DateTime), clusterText(b, all),
			len(b.Members), len(b.Members)+len(b.Missing), size, backupState(b))
		for _, key := range b.PublicKeys {
			table += fmt.Sprintf("\t%.12s...", key)
		}
	}
	return cli.Aligned(table + "\n")
}

// clusterText adds the line to the name of a backup's cluster, if another cluster among all has that name too.
func clusterText(b repository.Backup, all []repository.Backup) string {
	if slices.ContainsFunc(all, func(other repository.Backup) bool { return other.Cluster == b.Cluster && other.Line != b.Line }) {
		return b.Cluster + "/" + b.Line
	}
	return cli.OrDash(b.Cluster)
}

func readingText(h object.HLC) string { return moment.Format(repository.TimeOf(h)) }

func flushRows(a *repository.Archive, p archive.Period) []flushRow {
	rows := []flushRow{}
	for _, f := range a.Flushes(p) {
		row := flushRow{At: readingText(f.From), Users: a.UsersOf(f)}
		for db := range f.Databases.All() {
			row.Databases = append(row.Databases, int(db))
		}
		rows = append(rows, row)
	}
	return rows
}

// withRanges completes the rows of the backups that an archive continues.
func withRanges(rows []backupRow, archives []*repository.Archive) []backupRow {
	for _, a := range archives {
		for _, b := range a.Bases {
			row := &rows[slices.IndexFunc(rows, func(r backupRow) bool { return r.Name == b.Name && r.ID == b.ID })]
			row.Flushes = []flushRow{}
			for _, p := range b.Ranges {
				row.Restorable = append(row.Restorable, rangeRow{readingText(p.From), readingText(p.To)})
				row.Flushes = append(row.Flushes, flushRows(a, p)...)
			}
		}
	}
	return rows
}

// usersText quotes the names, which may have any characters. It is empty without users.
func usersText(users []string) string {
	if len(users) == 0 {
		return ""
	}
	quoted := make([]string, len(users))
	for i, name := range users {
		quoted[i] = strconv.Quote(name)
	}
	return "  by " + strings.Join(quoted, ", ")
}

func archivesText(archives []*repository.Archive) (text string) {
	for _, a := range archives {
		for i, p := range a.Ranges() {
			if i == 0 {
				text += fmt.Sprintf("\nThe continuous backup of the cluster %s, since the backup %s:\n", a.Bases[0].Cluster, a.Bases[0].Ref())
			}
			text += repository.RangeLine(p) + "\n"
			for _, f := range flushRows(a, p) {
				text += "flush       " + f.At + "  " + databasesText(f.Databases) + usersText(f.Users) + "\n"
			}
		}
		if a.Live && !a.Growing {
			text += fmt.Sprintf("\nThe cluster with the id %q needs a backup before its new writes can be restored. If it makes none by itself, see rondo status.\n", a.Ring)
		}
	}
	return text
}

func databasesText(dbs []int) string {
	switch n := len(dbs); {
	case n >= object.DefaultDBs && dbs[n-1] == n-1: // a backup does not record the setting databases
		return "all databases"
	case n == 0:
		return "no database"
	case n == 1:
		return fmt.Sprint("database ", dbs[0])
	}
	text := fmt.Sprint("databases ", dbs[0])
	for _, db := range dbs[1:] {
		if !slices.Contains(dbs, db-1) {
			text += fmt.Sprint(", ", db)
		} else if !slices.Contains(dbs, db+1) {
			text += fmt.Sprint("-", db)
		}
	}
	return text
}

func verifiedJSON(v *repository.Verified) map[string]any {
	damages := []map[string]any{}
	for _, d := range v.Damages {
		refs := []string{}
		for _, b := range d.Backups {
			refs = append(refs, b.Ref())
		}
		damages = append(damages, map[string]any{"file": d.Key, "problem": d.Problem, "backups": refs})
	}
	return map[string]any{"backups": backupRows(v.Backups), "damages": damages, "files": v.Files, "bytes": v.Bytes}
}

func verifiedText(v *repository.Verified) string {
	if len(v.Backups) == 0 {
		return ""
	}
	text := backupsTable(v.Backups)
	for _, d := range v.Damages {
		var names []string
		for _, b := range d.Backups {
			names = append(names, b.Name)
		}
		text += fmt.Sprintf("%s %s. It affects: %s\n", d.Key, d.Problem, strings.Join(names, ", "))
	}
	text += fmt.Sprintf("Verified %s (%s).", english.Plural(v.Files, "file", "files"), humanize.IBytes(uint64(v.Bytes)))
	if len(v.Damages) == 0 {
		text += " Nothing is damaged."
	}
	return text + "\n"
}

func prunedJSON(p repository.Pruned, dryRun bool) map[string]any {
	earliest := []map[string]any{}
	for _, e := range p.Earliest {
		earliest = append(earliest, map[string]any{"cluster": e.Backup.Cluster, "ring": e.Backup.Ring, "backup": e.Backup.Ref(), "time": moment.Format(e.Time)})
	}
	return map[string]any{
		"deleted": backupRows(p.Deleted), "kept": backupRows(p.Kept), "deleted_files": p.Files, "deleted_bytes": p.Bytes, "dry_run": dryRun,
		"earliest_restorable": earliest,
	}
}

func prunedText(p repository.Pruned, dryRun bool) string {
	deleted, kept, is := "Deleted", "Kept", "is"
	if dryRun {
		deleted, kept, is = "Would delete", "Would keep", "would be"
	}
	text := backupsTable(p.Deleted) + fmt.Sprintf("%s %s and %s (%s). %s %s.\n", deleted, english.Plural(len(p.Deleted), "backup", "backups"),
		english.Plural(p.Files, "file", "files"), humanize.IBytes(uint64(p.Bytes)), kept, english.Plural(len(p.Kept), "backup", "backups"))
	for _, e := range p.Earliest {
		text += fmt.Sprintf("The earliest restorable time %s %s, from the backup %s of the cluster %s.\n", is, moment.Format(e.Time), e.Backup.Name, e.Backup.Cluster)
	}
	return text
}

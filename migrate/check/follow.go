package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/endpoint"
)

// access says whether the user may run some commands. The zero value means that it is unknown.
type access struct {
	granted bool
	denied  string // sentences: why not, and what to do
}

// readAccess finds out whether the import may run its commands. It does not try PSYNC, which would make the source fork.
func (m *master) readAccess(ctx context.Context, c *endpoint.Client, user string) (err error) {
	user = cmp.Or(user, "default")
	if m.follow, err = m.mayRun(ctx, c, user, []any{"PSYNC", "?", "-1"}, []any{"REPLCONF"}); err != nil {
		return err
	}
	if m.follow.denied == "" { // the import begins like this; Kvrocks has both commands, but another protocol
		err := c.Do(ctx, "REPLCONF", "capa", "eof", "capa", "psync2").Err()
		if endpoint.Code(err) != "" {
			m.follow.denied = fmt.Sprintf("The source replied %q to REPLCONF. A replica needs PSYNC and REPLCONF as Redis has them.", reply(err))
		} else if err != nil {
			return err
		}
	}
	if m.scan.denied == "" { // the sample has not failed already
		m.scan, err = m.mayRun(ctx, c, user, []any{"SCAN", "0"}, []any{"DUMP", "key"})
	}
	return err
}

func (m *master) mayRun(ctx context.Context, c *endpoint.Client, user string, commands ...[]any) (access, error) {
	verdict, grants := access{granted: true}, ""
	for _, command := range commands {
		grants += strings.ToLower(fmt.Sprint(" +", command[0]))
	}
	for _, command := range commands {
		known, err := c.Do(ctx, "COMMAND", "INFO", command[0]).Slice()
		switch {
		case err != nil && endpoint.Code(err) == "":
			return access{}, err
		case err == nil && (len(known) == 0 || known[0] == nil):
			return access{denied: fmt.Sprintf("The source has disabled or renamed %s.", command[0])}, nil
		case err == nil && m.before(6): // there are no users
			continue
		}
		answer, err := c.Do(ctx, slices.Concat([]any{"ACL", "DRYRUN", user}, command)...).Text()
		switch {
		case err != nil && endpoint.Code(err) == "":
			return access{}, err
		case err != nil:
			verdict.granted = false
		case answer != "OK":
			if command[0] == "DUMP" {
				grants += " %R~*"
			}
			return access{denied: fmt.Sprintf("The user %s may not run %s. To allow it, run: ACL SETUSER %[1]s%[3]s", user, command[0], grants)}, nil
		}
	}
	return verdict, nil
}

// judgeImport lowers the method to the one that this master allows.
func (r *Report) judgeImport(m *master, where string) {
	note := func(subject, format string, args ...any) {
		add(&r.Import.Findings, Finding{Subject: subject + where, Text: fmt.Sprintf(format, args...)})
	}
	if m.info.CutOff() {
		add(&r.WillNotWork, Finding{Subject: "Import" + where,
			Text: "The source is a replica that has lost its master, so its data may be old. Repair its link, or import from the master."})
	}
	method := Replica
	switch {
	case m.follow.denied != "":
		method = Scan
		note("Replication", "%s", m.follow.denied)
		if m.scan.denied != "" {
			method = File
			note("SCAN and DUMP", "%s", m.scan.denied)
		}
	case m.info.CutOff():
		method = Scan
		note("Replication", "The source accepts no replica while it has lost its master.")
	case !m.follow.granted:
		method = Unknown
		note("Rights", "ACL DRYRUN is not available, so it is unknown whether the user may run PSYNC.")
	}
	order := []Method{Replica, Unknown, Scan, File}
	r.Import.Method = order[max(slices.Index(order, r.Import.Method), slices.Index(order, method))]
	if method == Scan || method == File {
		return
	}
	m.judgeBuffers(note)
	if m.info["rdb_last_bgsave_status"] == "err" {
		note("Snapshots", "The source's last BGSAVE has failed. The import needs a snapshot too, so look for the cause in the source's log.")
	}
}

const (
	// The import should survive a break of breakSeconds without a second copy.
	breakSeconds = 60
	// snapshotRate is a cautious guess of how many bytes of its memory a source sends in a second.
	snapshotRate = 20 << 20

	// Below these sizes a single burst of writes is too much, whatever the average is.
	leastBacklog = 16 << 20
	leastBuffer  = 32 << 20

	// advisedBacklog is the size that the import and the manual advise.
	advisedBacklog = 256 << 20
)

// judgeBuffers compares the source's buffers for replicas with its traffic. Its input includes reads, so the estimate is high.
func (m *master) judgeBuffers(note func(subject, format string, args ...any)) {
	now, _ := strconv.ParseFloat(m.info["instantaneous_input_kbps"], 64) // 0 if it is missing
	rate := max(m.info.Int("total_net_input_bytes")/max(m.info.Int("uptime_in_seconds"), 1), int64(now*1024))
	traffic := fmt.Sprintf("The source receives about %s KB a second.", humanize.Comma(rate>>10))

	backlog := m.info.Int("repl_backlog_size")
	if need := max(rate*breakSeconds, leastBacklog); backlog > 0 && backlog < need {
		note("repl-backlog-size "+conf.FormatSize(backlog), "If more than this is written while the import is interrupted, it must copy everything again. "+
			"%s Before the import, run: CONFIG SET repl-backlog-size %s", traffic, roomySize(max(need, advisedBacklog)))
	}
	limit := replicaLimit(m.config["client-output-buffer-limit"])
	if need := max(rate*(m.info.Int("used_memory")/snapshotRate+1), leastBuffer); limit > 0 && limit < need {
		note("client-output-buffer-limit of replicas "+conf.FormatSize(limit), "If more than this is written while the snapshot is sent, the source disconnects the import. "+
			`%s Before the import, run: CONFIG SET client-output-buffer-limit "replica %s 0 0"`, traffic, roomySize(need))
	}
}

// roomySize rounds a size up to a power of two, at least 64mb.
func roomySize(need int64) string {
	size := int64(64 << 20)
	for size < need && size < 1<<50 {
		size *= 2
	}
	return conf.FormatSize(size)
}

// replicaLimit returns the lower of the hard and the soft limit of replicas; 0 if there is none.
func replicaLimit(setting string) (limit int64) {
	for class := range slices.Chunk(strings.Fields(setting), 4) {
		if len(class) < 4 || class[0] != "slave" && class[0] != "replica" {
			continue
		}
		for _, text := range class[1:3] {
			if n, err := conf.ParseSize(text); err == nil && n > 0 && (limit == 0 || n < limit) {
				limit = n
			}
		}
	}
	return limit
}

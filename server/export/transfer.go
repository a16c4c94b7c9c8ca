package export

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"time"

	"github.com/rondokv/rondo/resp/rdb"
)

// The AUX fields that end a file.
const (
	SummaryNote = "rondo-summary" // see SummaryFormat
	FailureNote = "rondo-failure" // why the file is incomplete
)

// SummaryFormat is the value of SummaryNote: the fields of rdb.Written.
const SummaryFormat = "keys=%d libraries=%d dropped-field-ttls=%d target=%s"

// ModulesFormat follows SummaryFormat if the file has keys of these types.
const ModulesFormat = " documents=%d filters=%d"

// MarkLen is the length of the mark before and after the file.
const MarkLen = 40

// longestSilence is how long the client waits for bytes, unless a single read takes longer.
const longestSilence = time.Second

// transfer frames a file for the client.
type transfer struct {
	client io.Writer
	file   *rdb.FileWriter
	mark   string
	begun  bool
	sentAt time.Time
}

func newTransfer(client io.Writer, format rdb.Format) *transfer {
	var random [MarkLen / 2]byte
	_, _ = rand.Read(random[:]) // it never fails
	t := &transfer{client: client, mark: hex.EncodeToString(random[:]), sentAt: time.Now()}
	t.file = rdb.NewFileWriter(t, format)
	return t
}

// Write sends bytes of the file.
func (t *transfer) Write(b []byte) (int, error) {
	if !t.begun {
		t.begun = true
		if _, err := t.send([]byte("$EOF:" + t.mark + "\r\n")); err != nil {
			return 0, err
		}
	}
	return t.send(b)
}

func (t *transfer) send(b []byte) (int, error) {
	n, err := t.client.Write(b)
	if t.sentAt = time.Now(); err != nil {
		return n, fmt.Errorf("write to the client: %w", err)
	}
	return n, nil
}

// keepAlive sends bytes if none were sent for long. That also shows when the client has gone.
func (t *transfer) keepAlive() (err error) {
	switch {
	case time.Since(t.sentAt) < longestSilence:
	case t.begun:
		err = t.file.KeepAlive()
	default:
		_, err = t.send([]byte("\n"))
	}
	return err
}

// end completes the file, or breaks it off if there was a failure. It returns the failure, or its own.
func (t *transfer) end(failure error) error {
	if failure != nil {
		if t.begun && t.file.Note(FailureNote, explain(failure)) == nil {
			_ = t.file.Flush() // the first failure is the one to report
		}
		return failure
	}
	w := t.file
	summary := fmt.Sprintf(SummaryFormat, w.Keys, w.Libraries, w.Dropped, w.Target)
	if w.Documents+w.Filters > 0 {
		summary += fmt.Sprintf(ModulesFormat, w.Documents, w.Filters)
	}
	if err := w.Note(SummaryNote, summary); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	_, err := t.send([]byte(t.mark))
	return err
}

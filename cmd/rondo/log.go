package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/logging"
	"github.com/rondokv/rondo/internal/stdx"
)

// nodeLog is the destination of a node's log lines. Its level may change while the node runs.
type nodeLog struct {
	*slog.Logger
	level *slog.LevelVar
	limit *logging.Limiter
	file  *logFile       // nil: the log goes to a stream that this package does not close
	queue *logging.Queue // in front of file
}

// logFilePatience limits the time to open or close log.file, whose disk may hang.
const logFilePatience = 5 * time.Second

// queued returns a writer that never blocks. It reports dropped lines in the format of the log.
func queued(out io.Writer, cfg conf.Config) *logging.Queue {
	return logging.NewQueue(out, func(dropped int) []byte {
		var line bytes.Buffer
		slog.New(newLogHandler(&line, cfg, nil)).Warn("lines were dropped, because the reader of the log or its disk was too slow", "dropped", dropped)
		return line.Bytes()
	})
}

func newLogHandler(out io.Writer, cfg conf.Config, options *slog.HandlerOptions) slog.Handler {
	if cfg.LogFormat == conf.LogJSON {
		return slog.NewJSONHandler(out, options)
	}
	return slog.NewTextHandler(out, options)
}

// openLog returns the log of a node. REQUIRES: stderr does not block.
func openLog(cfg conf.Config, stderr io.Writer) (*nodeLog, error) {
	l := &nodeLog{level: new(slog.LevelVar)}
	l.level.Set(cfg.LogLevel)
	out := stderr
	if cfg.LogFile != "" {
		l.file = &logFile{path: cfg.LogFile}
		if err := l.file.reopen(); err != nil {
			return nil, err
		}
		l.queue = queued(l.file, cfg)
		out = l.queue
	}
	l.limit = logging.NewLimiter(newLogHandler(out, cfg, &slog.HandlerOptions{Level: l.level}))
	l.Logger = slog.New(l.limit)
	return l, nil
}

// checkLogFile returns why openLog would fail. It creates no file, because logrotate may be about to create it.
func checkLogFile(path string) error {
	if path == "" {
		return nil
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		_, err = os.Stat(filepath.Dir(path))
	case err == nil && (info.Mode().IsRegular() || info.IsDir()): // opening a pipe could block
		var f *os.File
		if f, err = os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0); err == nil {
			err = f.Close()
		}
	}
	if err != nil {
		return fmt.Errorf("log.file: %w", err)
	}
	return nil
}

// hangup handles SIGHUP: logrotate has renamed the file, and expects a new one.
func (l *nodeLog) hangup() {
	if l.file == nil {
		l.Info("SIGHUP: there is no log.file to reopen")
		return
	}
	if err := l.file.reopen(); err != nil {
		l.Error("SIGHUP: log.file cannot be reopened; logging continues to the old file", "error", err)
		return
	}
	l.Info("SIGHUP: log.file is reopened")
}

func (l *nodeLog) Close() error {
	l.limit.Close()
	if l.file == nil {
		return nil
	}
	l.queue.Close()
	return l.file.close(l.file.current.Load())
}

// logFile is a log file that can be reopened by its name.
type logFile struct {
	path    string
	current atomic.Pointer[os.File]
}

// Write implements io.Writer.
func (l *logFile) Write(p []byte) (int, error) {
	for {
		f := l.current.Load()
		n, err := f.Write(p)
		if !errors.Is(err, os.ErrClosed) || f == l.current.Load() {
			return n, err
		}
	}
}

// reopen opens the file by its name, creating it if needed, and closes the previous one. After an error the previous file stays
// in use.
func (l *logFile) reopen() error {
	next, err := stdx.DetachWithin(logFilePatience, nil, func() (*os.File, error) {
		return os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	})
	if err != nil {
		return fmt.Errorf("log.file: %w", err)
	}
	if before := l.current.Swap(next); before != nil {
		return l.close(before)
	}
	return nil
}

func (l *logFile) close(f *os.File) error {
	ctx, cancel := context.WithTimeout(context.Background(), logFilePatience)
	defer cancel()
	if err := stdx.Detach(ctx, nil, f.Close); err != nil {
		return fmt.Errorf("log.file: %w", err)
	}
	return nil
}

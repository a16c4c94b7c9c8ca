package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx/loglimit"
)

// logging is the destination of a node's log lines. Its level may change while the node runs.
type logging struct {
	*slog.Logger
	level *slog.LevelVar
	limit *loglimit.Handler
	file  *logFile // nil: the log goes to a stream that this package does not close
}

func openLog(cfg conf.Config, stderr io.Writer) (*logging, error) {
	l := &logging{level: new(slog.LevelVar)}
	l.level.Set(cfg.LogLevel)
	out := stderr
	if cfg.LogFile != "" {
		l.file = &logFile{path: cfg.LogFile}
		if err := l.file.reopen(); err != nil {
			return nil, err
		}
		out = l.file
	}
	options := &slog.HandlerOptions{Level: l.level}
	if cfg.LogFormat == conf.LogJSON {
		l.limit = loglimit.New(slog.NewJSONHandler(out, options))
	} else {
		l.limit = loglimit.New(slog.NewTextHandler(out, options))
	}
	l.Logger = slog.New(l.limit)
	return l, nil
}

// hangup handles SIGHUP: logrotate has renamed the file, and expects a new one.
func (l *logging) hangup() {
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

func (l *logging) Close() error {
	l.limit.Close()
	if l.file == nil {
		return nil
	}
	return l.file.Close()
}

// logFile is a log file that can be reopened by its name.
type logFile struct {
	path string

	mu sync.Mutex
	f  *os.File
}

// Write implements io.Writer.
func (l *logFile) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.f.Write(p)
}

// reopen opens the file by its name, creating it if needed, and closes the previous one. After an error the previous file stays
// in use.
func (l *logFile) reopen() error {
	next, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if err != nil {
		return fmt.Errorf("log.file: %w", err)
	}
	l.mu.Lock()
	before := l.f
	l.f = next
	l.mu.Unlock()
	if before == nil {
		return nil
	}
	return before.Close()
}

// Close implements io.Closer.
func (l *logFile) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.f.Close()
}

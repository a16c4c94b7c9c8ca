package inprocess

import (
	"context"
	"log/slog"
	"math"
)

// silent is above the level of every record.
const silent = slog.Level(math.MaxInt32)

// levelFilter applies the setting log.level to the program's handler.
type levelFilter struct {
	slog.Handler
	level *slog.LevelVar
}

// Enabled implements slog.Handler.
func (f levelFilter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= f.level.Level() && f.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (f levelFilter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return levelFilter{f.Handler.WithAttrs(attrs), f.level}
}

// WithGroup implements slog.Handler.
func (f levelFilter) WithGroup(name string) slog.Handler {
	return levelFilter{f.Handler.WithGroup(name), f.level}
}

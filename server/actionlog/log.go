package actionlog

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/rondokv/rondo/internal/logging"
)

// Message is the message of every line.
const Message = "action"

// Outcome says how an action has ended.
type Outcome string

// The outcomes.
const (
	OK      Outcome = "ok"
	Started Outcome = "started" // a second line will have the result
	Failed  Outcome = "failed"
	Denied  Outcome = "denied"  // the password was wrong, or a right was missing
	Unknown Outcome = "unknown" // the action may have taken effect, as after a timeout
)

// Login is the action of a failed login.
const Login = "login"

// Entry is one line. Only Action and Outcome must be free of a client's text.
type Entry struct {
	User    string // empty: the client is not known as any user
	Client  string // the address
	Action  string // a command as an ACL rule names it, "admin" and a route, or Login
	Outcome Outcome
	Details string // may be empty
	Error   string // may be empty
}

const (
	// MaxNameBytes limits the name of a user, and maxTextBytes the details and the error. Longer texts end with "...".
	MaxNameBytes = 128
	maxTextBytes = 1024

	// A minute has up to userLines lines for each user, action and outcome, and strangerLines for all clients without a login together.
	userLines     = 1000
	strangerLines = 100
)

// Enabled reports whether the level of a log admits the lines.
func Enabled(log *slog.Logger) bool { return log.Enabled(context.Background(), slog.LevelInfo) }

// Write logs an entry if the level of the log admits it.
func Write(log *slog.Logger, e Entry) {
	if Enabled(log) {
		WriteAlways(log, e)
	}
}

// WriteAlways logs an entry at any level of the log. It is for a command that may have raised that level itself.
func WriteAlways(log *slog.Logger, e Entry) {
	e.User = Shorten(e.User, MaxNameBytes)
	r := slog.NewRecord(time.Now(), slog.LevelInfo, Message, 0)
	r.Add("user", e.User, "client", e.Client, "action", e.Action, "outcome", string(e.Outcome))
	if e.Details != "" {
		r.Add("details", Shorten(e.Details, maxTextBytes))
	}
	if e.Error != "" {
		r.Add("error", Shorten(e.Error, maxTextBytes))
	}
	_ = log.Handler().Handle(logging.WithBudget(context.Background(), e.budget()), r) // a failure of the log cannot be logged
}

// budget keeps strangers from hiding the lines of users, and one user from hiding the lines of another user.
func (e *Entry) budget() logging.Budget {
	if e.User == "" || e.Action == Login {
		return logging.Budget{Name: "strangers", Lines: strangerLines}
	}
	return logging.Budget{Name: e.Action + " " + string(e.Outcome) + " " + e.User, Lines: userLines}
}

// Shorten returns the first bytes of a text, and "..." if there are more.
func Shorten(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "..."
}

package logging

import "context"

// Budget gives some lines of a message a limit of their own in a Limiter, so that a flood of other lines cannot crowd them out.
type Budget struct {
	Name  string // lines with the same level, message and name share the limit
	Lines int    // in a minute
}

type budgetKey struct{}

// WithBudget returns the context with which to log a line that counts against a budget.
func WithBudget(ctx context.Context, b Budget) context.Context {
	return context.WithValue(ctx, budgetKey{}, b)
}

func budgetOf(ctx context.Context) Budget {
	b, given := ctx.Value(budgetKey{}).(Budget)
	if !given {
		return Budget{Lines: burst}
	}
	return b
}

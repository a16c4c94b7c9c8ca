package resp

// Sorted sets.
const (
	ErrNXAndXX        Error = "ERR XX and NX options at the same time are not compatible"
	ErrGTLTNX         Error = "ERR GT, LT, and/or NX options at the same time are not compatible"
	ErrOneIncrement   Error = "ERR INCR option supports a single increment-element pair"
	ErrScoreNaN       Error = "ERR resulting score is not a number (NaN)"
	ErrLexRange       Error = "ERR min or max not valid string range item"
	ErrLimitByRank    Error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	ErrScoresByLex    Error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	ErrWeightNotFloat Error = "ERR weight value is not a float"
	ErrSortNotDouble  Error = "ERR One or more scores can't be converted into double"
)

// NeedsInputKey refuses ZUNION and its like without keys; name as in Command.Name.
func NeedsInputKey(name string) Error {
	return Error("ERR at least 1 input key is needed for '" + name + "' command")
}

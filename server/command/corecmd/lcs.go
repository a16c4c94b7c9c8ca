package corecmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errLCSType    resp.Error = "ERR The specified keys must contain string values"
	errLCSOptions resp.Error = "ERR If you want both the length and indexes, please just use IDX."
	errLCSMemory  resp.Error = "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"
)

// lcsPairCost is what a pair of bytes counts against proto-max-bulk-len, as in Redis. A pair takes one bit here, so this mainly limits how
// long the partition is locked.
const lcsPairCost = 4

// commonSubsequence is LCS: https://redis.io/commands/lcs
type commonSubsequence struct {
	command.KeyList
	command.Tally
	length, indexes, withLength bool
	minLength                   int64
	maxPairs                    int64
	bad                         resp.Error // about the options; an error about the keys comes first
}

func (l settings) parseLCS(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &commonSubsequence{maxPairs: l.maxString() / lcsPairCost}
	o.Fill(args[1:3], 1, db)
	o.bad = o.parseOptions(args[3:])
	return o, resp.Value{}
}

func (o *commonSubsequence) parseOptions(args [][]byte) resp.Error {
	for ; len(args) > 0; args = args[1:] {
		switch {
		case command.IsWord(args[0], "len"):
			o.length = true
		case command.IsWord(args[0], "idx"):
			o.indexes = true
		case command.IsWord(args[0], "withmatchlen"):
			o.withLength = true
		case command.IsWord(args[0], "minmatchlen") && len(args) > 1:
			var ok bool
			if o.minLength, ok = resp.ParseInt(args[1]); !ok {
				return resp.ErrNotInteger
			}
			args = args[1:]
		default:
			return resp.ErrSyntax
		}
	}
	if o.length && o.indexes {
		return errLCSOptions
	}
	return ""
}

// Eval implements Op. A missing key counts as the empty string.
func (o *commonSubsequence) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.BeginLookups()
	first, second := &v.Keys[o.At(0)], &v.Keys[o.At(1)]
	o.AddLookup(first)
	o.AddLookup(second)
	a, _, errA := textOf(first)
	b, _, errB := textOf(second)
	pairs := int64(a.Len()+1) * int64(b.Len()+1)
	switch {
	case errA != "" || errB != "":
		return errLCSType.Value()
	case o.bad != "":
		return o.bad.Value()
	case pairs > o.maxPairs, !m.Fits(int(pairs/8) + 4*b.Len()):
		return errLCSMemory.Value()
	}
	text := a.Slice()
	return o.reply(text, commonRuns(text, b.Slice()))
}

func (o *commonSubsequence) reply(a []byte, runs []commonRun) resp.Value {
	var text []byte
	for _, r := range slices.Backward(runs) {
		text = append(text, a[r.a:r.a+r.n]...)
	}
	length := resp.Int(int64(len(text)))
	switch {
	case o.length:
		return length
	case !o.indexes:
		return resp.Bulk(text)
	}
	var matches []resp.Value
	for _, r := range runs {
		if int64(r.n) < o.minLength {
			continue
		}
		span := func(from int) resp.Value { return resp.Array(resp.Int(int64(from)), resp.Int(int64(from+r.n-1))) }
		match := []resp.Value{span(r.a), span(r.b)}
		if o.withLength {
			match = append(match, resp.Int(int64(r.n)))
		}
		matches = append(matches, resp.Array(match...))
	}
	return resp.Map(resp.BulkString("matches"), resp.Array(matches...), resp.BulkString("len"), length)
}

// commonRun is n equal bytes, from an offset in each of two strings.
type commonRun struct{ a, b, n int }

// commonRuns returns a longest common subsequence as its runs, the last run first. It is the dynamic program of Wagner and Fischer (1974)
// with one row of lengths. Where both ways are equally long it skips a byte of b, which gives the replies of Redis.
func commonRuns(a, b []byte) (runs []commonRun) {
	skipsA := make([]uint64, (len(a)*len(b)+63)/64) // a bit for each pair of offsets
	lengths := make([]int32, len(b))
	for i, x := range a {
		var diagonal, left int32
		for j, above := range lengths {
			switch {
			case x == b[j]:
				left = diagonal + 1
			case above > left:
				pair := i*len(b) + j
				skipsA[pair/64] |= 1 << (pair % 64)
				left = above
			}
			diagonal, lengths[j] = above, left
		}
	}
	for i, j := len(a)-1, len(b)-1; i >= 0 && j >= 0; {
		switch pair := i*len(b) + j; {
		case a[i] == b[j]:
			if last := len(runs) - 1; last >= 0 && runs[last].a == i+1 && runs[last].b == j+1 {
				runs[last] = commonRun{i, j, runs[last].n + 1}
			} else {
				runs = append(runs, commonRun{i, j, 1})
			}
			i, j = i-1, j-1
		case skipsA[pair/64]>>(pair%64)&1 != 0:
			i--
		default:
			j--
		}
	}
	return runs
}

package command

import (
	"cmp"

	"github.com/rondokv/rondo/internal/datatype/bloom"
	"github.com/rondokv/rondo/resp"
)

const (
	errFilterCannotExpand resp.Error = "Nonscaling filters cannot expand"
	errFilterRateTooLow   resp.Error = "ERR error rate must be at least 1e-20"
)

// filterOptions collects the options of a new Bloom filter. Each setter returns the error of BF.RESERVE.
type filterOptions struct {
	bloom.Options
}

func (o *filterOptions) setErrorRate(arg []byte) resp.Error {
	rate, ok := resp.ParseFloat(arg)
	switch {
	case !ok:
		return "ERR bad error rate"
	case rate <= 0 || rate >= 1:
		return "ERR error rate must be in the range (0.000000, 1.000000)"
	case rate < bloom.MinErrorRate:
		return errFilterRateTooLow
	}
	o.ErrorRate = rate
	return ""
}

func (o *filterOptions) setCapacity(arg []byte) resp.Error {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return "ERR bad capacity"
	case n < 1 || n > bloom.MaxCapacity:
		return "ERR capacity must be in the range [1, 1073741824]"
	}
	o.Capacity = uint32(n)
	return ""
}

func (o *filterOptions) setExpansion(arg []byte) resp.Error {
	n, ok := resp.ParseInt(arg)
	switch {
	case !ok:
		return "ERR bad expansion"
	case n < 0 || n > bloom.MaxExpansion:
		return "ERR expansion must be in the range [0, 32768]"
	}
	o.Expansion = uint16(n)
	return ""
}

// setScaling takes the arguments of BF.RESERVE behind the capacity.
func (o *filterOptions) setScaling(args [][]byte) (err resp.Error) {
	expands, fixed := false, false
	for ; len(args) > 0 && err == ""; args = args[1:] {
		switch {
		case isWord(args[0], "nonscaling"):
			fixed = true
		case !isWord(args[0], "expansion"):
			return resp.ErrSyntax
		case len(args) == 1:
			return "ERR no expansion"
		default:
			args = args[1:]
			err = o.setExpansion(args[0])
			expands = err == "" && o.Expansion > 0
		}
	}
	if fixed && expands {
		return errFilterCannotExpand
	}
	if fixed {
		o.Expansion = 0
	}
	return err
}

// setNamed takes an option of BF.INSERT that has a value. That command has its own error texts.
func (o *filterOptions) setNamed(name, value []byte) resp.Error {
	var err, text resp.Error
	switch {
	case isWord(name, "error"):
		err, text = o.setErrorRate(value), "Bad error rate"
	case isWord(name, "capacity"):
		err, text = o.setCapacity(value), "Bad capacity"
	case isWord(name, "expansion"):
		err, text = o.setExpansion(value), "Bad expansion"
	default:
		return "Unknown argument received"
	}
	if err == "" || err == errFilterRateTooLow {
		return err
	}
	return text
}

// parseBFReserve parses BF.RESERVE: https://redis.io/commands/bf.reserve
func parseBFReserve(args [][]byte, db uint8) (Op, resp.Value) {
	options := filterOptions{bloom.DefaultOptions()}
	err := cmp.Or(options.setErrorRate(args[2]), options.setCapacity(args[3]), options.setScaling(args[4:]))
	if err != "" {
		return nil, err.Value()
	}
	o := newOnFilter(args[1], db, filterReserve, nil)
	o.create = options.Options
	return o, resp.Value{}
}

// parseBFInsert parses BF.INSERT: https://redis.io/commands/bf.insert
func parseBFInsert(args [][]byte, db uint8) (Op, resp.Value) {
	options, mode, fixed := filterOptions{bloom.DefaultOptions()}, filterAdd, false
	rest := args[2:]
	for ; len(rest) > 1 && !isWord(rest[0], "items"); rest = rest[1:] {
		switch {
		case isWord(rest[0], "nocreate"):
			mode = filterAddExisting
		case isWord(rest[0], "nonscaling"):
			fixed = true
		default:
			if err := options.setNamed(rest[0], rest[1]); err != "" {
				return nil, err.Value()
			}
			rest = rest[1:]
		}
	}
	if len(rest) < 2 {
		return nil, resp.WrongArity("bf.insert").Value()
	}
	if fixed {
		options.Expansion = 0
	}
	o := newOnFilter(args[1], db, mode, rest[1:])
	o.create = options.Options
	return o, resp.Value{}
}

package jsoncmd

import (
	"math"
	"math/big"

	"github.com/rondokv/rondo/datatype/jsonpath"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errJSONNotString resp.Error = "ERR the value must be a JSON string, in double quotes"
	errJSONNotNumber resp.Error = "ERR the value must be a JSON number"
	errJSONOverflow  resp.Error = "ERR numeric overflow"
	errJSONNotFinite resp.Error = "ERR result is not a number"
)

// evalJSONToggle: https://redis.io/commands/json.toggle
func evalJSONToggle(r *jsonRun, path jsonpath.Path) resp.Value {
	return r.edit(path, jsonBoolean, func(m jsonpath.Match) resp.Value {
		*m.Value = jsonvalue.NewBool(!m.Value.Bool())
		switch {
		case path.Legacy:
			return resp.BulkString(m.Value.String())
		case m.Value.Bool():
			return resp.Int(1)
		}
		return resp.Int(0)
	})
}

// parseJSONStrAppend: https://redis.io/commands/json.strappend
func parseJSONStrAppend(args [][]byte, db uint8) (command.Op, resp.Value) {
	text := args[len(args)-1]
	return newJSONOp(args[1:len(args)-1], db, jsonrows.Shallow, func(r *jsonRun, path jsonpath.Path) resp.Value {
		suffix := r.parse(text)
		if suffix.Kind != jsonvalue.String {
			return r.fail(errJSONNotString)
		}
		return r.edit(path, jsonString, func(m jsonpath.Match) resp.Value {
			m.Value.Text += r.instance(&suffix, m.Depth).Text
			return jsonLength(m.Value)
		})
	})
}

// jsonArithmetic is the operator of JSON.NUMINCRBY (+), JSON.NUMMULTBY (*) or JSON.NUMPOWBY (^): https://redis.io/commands/json.numincrby
type jsonArithmetic byte

func (op jsonArithmetic) parse(args [][]byte, db uint8) (command.Op, resp.Value) {
	text := args[3]
	return newJSONOp(args[1:3], db, jsonrows.Shallow, func(r *jsonRun, path jsonpath.Path) resp.Value {
		operand := r.parse(text)
		if !operand.IsNumber() {
			return r.fail(errJSONNotNumber)
		}
		return op.eval(r, path, &operand.Value)
	})
}

// eval replies with a JSON text in RESP2, and with an array of numbers in RESP3.
func (op jsonArithmetic) eval(r *jsonRun, path jsonpath.Path, operand *jsonvalue.Value) resp.Value {
	matches := r.matches(path)
	numbers := r.editEach(matches, jsonNumber, func(m jsonpath.Match) resp.Value {
		result, bad := op.apply(m.Value, operand)
		if bad != "" {
			return r.fail(bad)
		}
		*m.Value = result
		return jsonNumberReply(m.Value)
	})
	if path.Legacy && !r.changed {
		return r.fail(noJSONMatch(path, jsonNumber, matches))
	}
	shown := &jsonvalue.Value{Kind: jsonvalue.Array, Items: make([]jsonvalue.Value, len(matches))}
	for i, m := range matches {
		switch {
		case !m.Value.IsNumber():
		case path.Legacy:
			shown = m.Value
		default:
			shown.Items[i] = *m.Value
		}
	}
	return resp.Versioned(r.text(shown, jsonvalue.Format{}), resp.Array(numbers...))
}

// apply returns an integer for two integers, except with a negative exponent.
func (op jsonArithmetic) apply(a, b *jsonvalue.Value) (jsonvalue.Value, resp.Error) {
	result := op.onFloats(a.Float(), b.Float())
	if math.IsInf(result, 0) || math.IsNaN(result) { // this also limits the size of an exact power
		return jsonvalue.Value{}, errJSONNotFinite
	}
	x, y := a.BigInt(), b.BigInt()
	if x == nil || y == nil || op == '^' && y.Sign() < 0 {
		return jsonvalue.NewFloat(result), ""
	}
	exact := op.onIntegers(x, y)
	if !exact.IsInt64() {
		return jsonvalue.Value{}, errJSONOverflow
	}
	return jsonvalue.NewInt(exact.Int64()), ""
}

func (op jsonArithmetic) onFloats(x, y float64) float64 {
	switch op {
	case '+':
		return x + y
	case '*':
		return x * y
	}
	return math.Pow(x, y)
}

func (op jsonArithmetic) onIntegers(x, y *big.Int) *big.Int {
	switch op {
	case '+':
		return x.Add(x, y)
	case '*':
		return x.Mul(x, y)
	}
	return x.Exp(x, y, nil)
}

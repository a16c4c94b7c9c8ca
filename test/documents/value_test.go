//go:build blackbox

package documents

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A value is a reply or a JSON value: nil, bool, int64, float64, string, array, object or special.
// No code of the product reads or writes it.
type (
	array  = []any
	object = map[string]any
)

// special is a value that JSON does not have.
type special string

const (
	absent  special = "(nil)"   // a missing key or a null reply, as opposed to JSON's null
	refused special = "(error)" // an error reply about the command, its arguments or the key's type
)

func equal(a, b any) bool { return reflect.DeepEqual(a, b) }

// decode parses a reply that holds JSON, or an array of such replies.
func decode(reply any) any {
	return mapLeaves(reply, func(leaf any) any {
		text, ok := leaf.(string)
		if !ok {
			return leaf
		}
		var v any
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		if err := d.Decode(&v); err != nil || strings.TrimSpace(text[d.InputOffset():]) != "" {
			return special("(invalid JSON) " + text)
		}
		return mapLeaves(v, decodeNumber)
	})
}

func decodeNumber(leaf any) any {
	if n, ok := leaf.(json.Number); ok {
		if i, err := n.Int64(); err == nil {
			return i
		}
		if f, err := n.Float64(); err == nil {
			return f
		}
	}
	return leaf
}

// encode returns JSON with sorted members, in which a float never looks like an integer. Equal values have the same text.
func encode(v any) string {
	text, err := json.Marshal(mapLeaves(v, func(leaf any) any {
		f, ok := leaf.(float64)
		switch {
		case !ok:
			return leaf
		case f == 0:
			return json.Number("0.0")
		}
		return json.Number(strconv.FormatFloat(f, 'e', -1, 64))
	}))
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(text)
}

// mapLeaves copies a value, and replaces everything that is neither an array nor an object.
func mapLeaves(v any, replace func(any) any) any {
	switch v := v.(type) {
	case array:
		return each(v, func(e any) any { return mapLeaves(e, replace) })
	case object:
		out := make(object, len(v))
		for name, e := range v {
			out[name] = mapLeaves(e, replace)
		}
		return out
	}
	return replace(v)
}

// mapMarked copies a value, and replaces each part that is equal to mark in marked. Outside the marks, both values have the same shape.
func mapMarked(v, marked, mark any, replace func(any) any) any {
	if equal(marked, mark) {
		return replace(v)
	}
	switch v := v.(type) {
	case array:
		out := make(array, len(v))
		for i, e := range v {
			out[i] = mapMarked(e, marked.(array)[i], mark, replace)
		}
		return out
	case object:
		out := make(object, len(v))
		for name, e := range v {
			out[name] = mapMarked(e, marked.(object)[name], mark, replace)
		}
		return out
	}
	return v
}

// each replaces the elements of an array. It returns any other value unchanged.
func each(v any, replace func(any) any) any {
	in, ok := v.(array)
	if !ok {
		return v
	}
	out := make(array, len(in))
	for i, e := range in {
		out[i] = replace(e)
	}
	return out
}

// sorted sorts the elements of an array. It returns any other value unchanged.
func sorted(v any) any {
	in, ok := v.(array)
	if !ok {
		return v
	}
	byText := map[string]array{}
	for _, e := range in {
		text := encode(e)
		byText[text] = append(byText[text], e)
	}
	out := array{}
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		out = append(out, byText[text]...)
	}
	return out
}

func is[T any](v any) bool {
	_, ok := v.(T)
	return ok
}

func isNumber(v any) bool { return is[int64](v) || is[float64](v) }

// toFloat turns an integer into a float. It returns any other value unchanged.
func toFloat(v any) any {
	if i, ok := v.(int64); ok {
		return float64(i)
	}
	return v
}

package console

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

const (
	previewBytes = 2048 // of a string
	previewRows  = 20   // of a collection
	cellBytes    = 256  // of an element

	// maxReadBytes limits what the node reads for the preview of a collection. Commands return whole elements, and the first scan of a
	// hash or a set reads all of its names.
	maxReadBytes = 1 << 20

	noteTooLarge = "The value is too large for a preview."
)

// preview is the start of a value: the text of a string, or rows of a collection.
type preview struct {
	Text    string     `json:"text,omitempty"`
	Columns []string   `json:"columns,omitempty"`
	Rows    [][]string `json:"rows,omitempty"`
	Note    string     `json:"note,omitempty"` // what is left out, and why
}

// reader runs a command on one key, which it puts before the other arguments.
type reader func(name string, args ...string) resp.Value

// previewOf returns the length of a value, or -1, and its start. storedBytes is the size of the key's rows.
func previewOf(read reader, typeName string, storedBytes int64) (length int64, p preview) {
	e, isCollection := corecmd.ExcerptOf(typeName, previewRows)
	if typeName == "string" {
		e = command.Excerpt{Length: "STRLEN", Command: "GETRANGE", Args: []string{"0", strconv.Itoa(previewBytes - 1)}}
	} else if !isCollection {
		return -1, p
	}
	if e.Length == "" {
		return -1, previewOfWhole(read, e, storedBytes)
	}
	counted := read(e.Length)
	if counted.IsError() {
		return -1, preview{Note: "The value was not read: " + counted.Str}
	}
	length = counted.Int
	if !e.Scans && length > previewRows {
		storedBytes = storedBytes / length * previewRows
	}
	if isCollection && storedBytes > maxReadBytes {
		return length, preview{Note: noteTooLarge}
	}
	switch start := read(e.Command, e.Args...); {
	case start.IsError():
		p.Note = "The value was not read: " + start.Str
	case isCollection:
		if p = tableOf(e, start); length > int64(len(p.Rows)) {
			p.Note = fmt.Sprintf("%d of %d elements are shown.", len(p.Rows), length)
		}
	default:
		if p.Text = readable(start.Str); length > previewBytes {
			p.Note = fmt.Sprintf("The first %d bytes are shown.", previewBytes)
		}
	}
	return length, p
}

// previewOfWhole returns the start of a value that has no elements to count.
func previewOfWhole(read reader, e command.Excerpt, storedBytes int64) preview {
	if e.Scans && storedBytes > maxReadBytes {
		return preview{Note: noteTooLarge}
	}
	reply := read(e.Command, e.Args...)
	if reply.Kind == resp.KindVersioned {
		reply = reply.Elems[0]
	}
	switch {
	case reply.IsError():
		return preview{Note: "The value was not read: " + reply.Str}
	case e.Columns != nil:
		return tableOf(e, reply)
	case len(reply.Str) > previewBytes:
		return preview{Text: readable(reply.Str[:previewBytes]), Note: fmt.Sprintf("The first %d bytes are shown.", previewBytes)}
	}
	return preview{Text: readable(reply.Str)}
}

// tableOf returns the first rows of the reply to an excerpt's command.
func tableOf(e command.Excerpt, reply resp.Value) preview {
	p := preview{Columns: e.Columns}
	if e.Numbered {
		p.Columns = append([]string{"Index"}, e.Columns...)
	}
	if e.Scans {
		reply = reply.Elems[1]
	}
	for values := range slices.Chunk(flatten(reply), len(e.Columns)) {
		var row []string
		if e.Numbered {
			row = append(row, strconv.Itoa(len(p.Rows)))
		}
		for _, v := range values {
			row = append(row, cell(v))
		}
		if p.Rows = append(p.Rows, row); len(p.Rows) == previewRows {
			break
		}
	}
	if e.Scans {
		slices.SortFunc(p.Rows, slices.Compare)
	}
	return p
}

// flatten returns the elements of a reply, with the two halves of a nested pair in a row.
func flatten(reply resp.Value) (values []resp.Value) {
	for _, v := range reply.Elems {
		if len(v.Elems) > 0 {
			values = append(values, v.Elems...)
		} else {
			values = append(values, v)
		}
	}
	return values
}

// cell returns the start of a value as text.
func cell(v resp.Value) string {
	text := v.Str
	if v.Kind == resp.KindDouble {
		text = strconv.FormatFloat(v.Float(), 'f', -1, 64)
	}
	if v.Kind == resp.KindInt {
		text = strconv.FormatInt(v.Int, 10)
	}
	if len(v.Elems) > 0 { // the fields of an entry
		var words []string
		for _, e := range v.Elems {
			words = append(words, e.Str)
		}
		text = strings.Join(words, " ")
	}
	if len(text) > cellBytes {
		return readable(text[:cellBytes]) + "…"
	}
	return readable(text)
}

// readable keeps printable UTF-8, line feeds and tabs, and writes every other byte as \xNN. Unlike adminapi.Text, it leaves quotes and
// backslashes alone, so that JSON can be read. A backslash before an x is \x5c.
func readable(text string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if (unicode.IsPrint(r) || r == '\n' || r == '\t') && r != utf8.RuneError && !strings.HasPrefix(text, `\x`) {
			b.WriteString(text[:size])
		} else {
			for _, c := range []byte(text[:size]) {
				fmt.Fprintf(&b, `\x%02x`, c)
			}
		}
		text = text[size:]
	}
	return b.String()
}

package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/jsonrows"
	"github.com/rondokv/rondo/internal/jsonvalue"
	"github.com/rondokv/rondo/resp/rdb"
)

func (jsonType) payload() payloadCodec {
	c := moduleCodec(rdb.TypeJSON, jsonrows.AppendText, splitDocument)
	c.atOnce = true // an object that is replaced between two pages would lose members
	return c
}

func (jsonType) excerpt(int) Excerpt { return Excerpt{Command: "JSON.GET", Scans: true} }

func splitDocument(text []byte, m *object.Mutation) ([]jsonrows.Row, error) {
	if !m.Fits(jsonvalue.ParsedSize(text)) {
		return nil, jsonrows.ErrIncomplete
	}
	root, err := jsonvalue.Parse(text)
	if err != nil {
		return nil, err
	}
	return jsonrows.Split(&root)
}

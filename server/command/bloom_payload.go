package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/bloom"
	"github.com/rondokv/rondo/resp/rdb"
)

func (bloomType) payload() payloadCodec {
	return moduleCodec(rdb.TypeBloom,
		func(dst []byte, rows []bloom.Row) ([]byte, error) { return bloom.AppendDump(dst, rows), nil },
		func(dump []byte, _ *object.Mutation) ([]bloom.Row, error) { return bloom.ParseDump(dump) })
}

func (bloomType) excerpt(int) Excerpt {
	return Excerpt{Command: "BF.INFO", Columns: []string{"Property", "Value"}}
}

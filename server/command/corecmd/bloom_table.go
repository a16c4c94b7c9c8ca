package corecmd

import (
	"github.com/rondokv/rondo/datatype/bloom"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

type bloomType struct{}

func (bloomType) Commands(command.Limits) []command.Command {
	return []command.Command{
		{Name: "bf.exists", Parse: filteringOne(filterLookup), Hits: command.HitSeen},
		{Name: "bf.mexists", Parse: filteringEach(filterLookup), Hits: command.HitSeen},
		{Name: "bf.card", Parse: parseBFCard, Hits: command.HitSeen},
		{Name: "bf.info", Parse: parseBFInfo, Hits: command.HitSeen},
		{Name: "bf.debug", Parse: parseBFDebug, Hits: command.HitSeen},
		{Name: "bf.scandump", Parse: parseBFScanDump, Hits: command.HitSeen},

		{Name: "bf.reserve", Parse: parseBFReserve},
		{Name: "bf.add", Parse: filteringOne(filterAdd), Notify: notifyFilterAdd},
		{Name: "bf.madd", Parse: filteringEach(filterAdd), Notify: notifyFilterAdd},
		{Name: "bf.insert", Parse: parseBFInsert, Notify: notifyFilterAdd},
		{Name: "bf.loadchunk", Parse: parseBFLoadChunk, Notify: notifyChunk},
	}
}

func (bloomType) Encoding(*object.KeyState, []command.Element) string     { return "raw" }
func (bloomType) Arrange([]command.Element)                               {}
func (bloomType) Scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (bloomType) Payload() command.PayloadCodec {
	return command.ModuleCodec(rdb.TypeBloom,
		func(dst []byte, rows []bloom.Row) ([]byte, error) { return bloom.AppendDump(dst, rows), nil },
		func(dump []byte, _ *object.Input, _ *object.Mutation) ([]bloom.Row, error) {
			return bloom.ParseDump(dump)
		})
}

func (bloomType) Excerpt(int) command.Excerpt {
	return command.Excerpt{Command: "BF.INFO", Columns: []string{"Property", "Value"}}
}

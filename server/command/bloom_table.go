package command

import (
	"github.com/rondokv/rondo/datatype/bloom"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

type bloomType struct{}

func (bloomType) commands(Limits) []Command {
	return []Command{
		{Name: "bf.exists", Parse: filteringOne(filterLookup), Hits: HitSeen},
		{Name: "bf.mexists", Parse: filteringEach(filterLookup), Hits: HitSeen},
		{Name: "bf.card", Parse: parseBFCard, Hits: HitSeen},
		{Name: "bf.info", Parse: parseBFInfo, Hits: HitSeen},
		{Name: "bf.debug", Parse: parseBFDebug, Hits: HitSeen},
		{Name: "bf.scandump", Parse: parseBFScanDump, Hits: HitSeen},

		{Name: "bf.reserve", Parse: parseBFReserve},
		{Name: "bf.add", Parse: filteringOne(filterAdd), notify: notifyFilterAdd},
		{Name: "bf.madd", Parse: filteringEach(filterAdd), notify: notifyFilterAdd},
		{Name: "bf.insert", Parse: parseBFInsert, notify: notifyFilterAdd},
		{Name: "bf.loadchunk", Parse: parseBFLoadChunk, notify: notifyChunk},
	}
}

func (bloomType) encoding(*object.KeyState, []element) string             { return "raw" }
func (bloomType) arrange([]element)                                       {}
func (bloomType) scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (bloomType) payload() payloadCodec {
	return moduleCodec(rdb.TypeBloom,
		func(dst []byte, rows []bloom.Row) ([]byte, error) { return bloom.AppendDump(dst, rows), nil },
		func(dump []byte, _ *object.Input, _ *object.Mutation) ([]bloom.Row, error) {
			return bloom.ParseDump(dump)
		})
}

func (bloomType) excerpt(int) Excerpt {
	return Excerpt{Command: "BF.INFO", Columns: []string{"Property", "Value"}}
}

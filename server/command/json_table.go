package command

import (
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp/rdb"
)

func (jsonType) commands(Limits) []Command {
	return []Command{
		{Name: "json.get", Parse: parseJSONGet, Hits: HitUnlessNil},
		{Name: "json.mget", Parse: parseJSONMGet, Split: SplitArray, Hits: HitEach},
		{Name: "json.type", Parse: onJSONPath(jsonrows.Shallow, evalJSONType), Hits: HitSeen},
		{Name: "json.resp", Parse: onJSONPath(jsonrows.Deep, evalJSONResp), Hits: HitSeen},
		{Name: "json.strlen", Parse: onJSONPath(jsonrows.Shallow, evalJSONStrLen), Hits: HitSeen},
		{Name: "json.arrlen", Parse: onJSONPath(jsonrows.Shallow, evalJSONArrLen), Hits: HitSeen},
		{Name: "json.objlen", Parse: onJSONPath(jsonrows.Count, evalJSONObjLen), Hits: HitSeen},
		{Name: "json.objkeys", Parse: onJSONPath(jsonrows.Names, evalJSONObjKeys), Hits: HitSeen},
		{Name: "json.arrindex", Parse: parseJSONArrIndex, Hits: HitSeen},
		{Name: "json.debug|memory", Parse: parseJSONMemory},

		{Name: "json.set", Parse: parseJSONSet, notify: notifyJSONWrite("json.set")},
		{Name: "json.mset", Parse: parseJSONMSet, notify: notifyJSONWrite("json.mset")},
		{Name: "json.merge", Parse: parseJSONMerge, notify: notifyJSONWrite("json.merge")},
		{Name: "json.del", Parse: parseJSONDel, notify: notifyJSONDel},
		{Name: "json.forget", Parse: parseJSONDel, notify: notifyJSONDel},
		{Name: "json.clear", Parse: onJSONPath(jsonrows.Deep, evalJSONClear)},

		{Name: "json.toggle", Parse: onJSONPath(jsonrows.Shallow, evalJSONToggle)},
		{Name: "json.strappend", Parse: parseJSONStrAppend},
		{Name: "json.numincrby", Parse: jsonArithmetic('+').parse},
		{Name: "json.nummultby", Parse: jsonArithmetic('*').parse},
		{Name: "json.numpowby", Parse: jsonArithmetic('^').parse},

		{Name: "json.arrappend", Parse: parseJSONArrAppend},
		{Name: "json.arrinsert", Parse: parseJSONArrInsert},
		{Name: "json.arrpop", Parse: parseJSONArrPop},
		{Name: "json.arrtrim", Parse: parseJSONArrTrim},
	}
}

func (jsonType) payload() payloadCodec {
	c := moduleCodec(rdb.TypeJSON, jsonrows.AppendCopy, splitDocument)
	c.atOnce = true // an object that is replaced between two pages would lose members
	return c
}

func (jsonType) excerpt(int) Excerpt { return Excerpt{Command: "JSON.GET", Scans: true} }

func splitDocument(text []byte, in *object.Input, m *object.Mutation) ([]jsonrows.Row, error) {
	layout := jsonrows.LayoutOf(in)
	if root, ok := compactJSON(text, m); ok {
		return jsonrows.Split(&root, layout)
	}
	if !m.Fits(jsonvalue.ParsedSize(text)) {
		return nil, jsonrows.ErrIncomplete
	}
	root, err := jsonvalue.Parse(text)
	if err != nil {
		return nil, err
	}
	return jsonrows.Split(&root, layout)
}

// jsonCollection returns the commands, the payload and the excerpt of JSON documents.
func jsonCollection() collectionType { return jsonType{} }

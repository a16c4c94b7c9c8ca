package jsoncmd

import (
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

func (jsonType) Commands(command.Limits) []command.Command {
	return []command.Command{
		{Name: "json.get", Parse: parseJSONGet, Hits: command.HitUnlessNil},
		{Name: "json.mget", Parse: parseJSONMGet, Split: command.SplitArray, Hits: command.HitEach},
		{Name: "json.type", Parse: onJSONPath(jsonrows.Shallow, evalJSONType), Hits: command.HitSeen},
		{Name: "json.resp", Parse: onJSONPath(jsonrows.Deep, evalJSONResp), Hits: command.HitSeen},
		{Name: "json.strlen", Parse: onJSONPath(jsonrows.Shallow, evalJSONStrLen), Hits: command.HitSeen},
		{Name: "json.arrlen", Parse: onJSONPath(jsonrows.Shallow, evalJSONArrLen), Hits: command.HitSeen},
		{Name: "json.objlen", Parse: onJSONPath(jsonrows.Count, evalJSONObjLen), Hits: command.HitSeen},
		{Name: "json.objkeys", Parse: onJSONPath(jsonrows.Names, evalJSONObjKeys), Hits: command.HitSeen},
		{Name: "json.arrindex", Parse: parseJSONArrIndex, Hits: command.HitSeen},
		{Name: "json.debug|memory", Parse: parseJSONMemory},

		{Name: "json.set", Parse: parseJSONSet, Notify: notifyJSONWrite("json.set")},
		{Name: "json.mset", Parse: parseJSONMSet, Notify: notifyJSONWrite("json.mset")},
		{Name: "json.merge", Parse: parseJSONMerge, Notify: notifyJSONWrite("json.merge")},
		{Name: "json.del", Parse: parseJSONDel, Notify: notifyJSONDel},
		{Name: "json.forget", Parse: parseJSONDel, Notify: notifyJSONDel},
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

func (jsonType) Payload() command.PayloadCodec {
	c := command.ModuleCodec(rdb.TypeJSON, jsonrows.AppendCopy, splitDocument)
	c.AtOnce = true // an object that is replaced between two pages would lose members
	return c
}

func (jsonType) Excerpt(int) command.Excerpt {
	return command.Excerpt{Command: "JSON.GET", Scans: true}
}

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

// Type returns the commands, the payload and the excerpt of JSON documents.
func Type() command.CollectionType { return jsonType{} }

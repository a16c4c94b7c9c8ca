package export

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp/rdb"
)

// store is a Source with the keys of database 0 in memory.
type store struct {
	t     *testing.T
	keys  map[string]*object.KeyState
	clock int64
	reads int
	// before runs before each read, and may fail it.
	before func() error
}

func newStore(t *testing.T) *store {
	return &store{t: t, keys: map[string]*object.KeyState{}, before: func() error { return nil }}
}

func (s *store) change(name string, fill func(m *object.Mutation)) {
	if s.keys[name] == nil {
		s.keys[name] = &object.KeyState{AllElements: true, Secret: new(object.Secret)}
	}
	var m object.Mutation
	fill(&m)
	for i := range m.Changes {
		s.clock++
		s.keys[name].Look(object.HLCOf(s.clock))
		s.keys[name].Apply(&m.Changes[i], object.Stamp{HLC: object.HLCOf(s.clock), Node: 1, Inc: 1})
	}
	s.keys[name].Look(object.HLCOf(s.clock))
}

// setFields writes the fields from one number up to another.
func (s *store) setFields(name string, from, to int, value []byte) {
	s.change(name, func(m *object.Mutation) {
		for i := from; i < to; i++ {
			m.SetElement(0, object.Field(fmt.Appendf(nil, "%06d", i)), value)
		}
	})
}

func (s *store) Libraries() ([]string, error) { return nil, nil }
func (s *store) Stopped() error               { return nil }

func (s *store) List(db uint8) func([]keyspace.Listed) ([]keyspace.Listed, bool, error) {
	return func(keys []keyspace.Listed) ([]keyspace.Listed, bool, error) {
		for _, name := range slices.Sorted(maps.Keys(s.keys)) {
			if db == 0 {
				keys = append(keys, keyspace.Listed{Name: []byte(name), Type: s.keys[name].Type()})
			}
		}
		return keys, false, nil
	}
}

func (s *store) Read(reads []Read) {
	for i := range reads {
		s.reads++
		if reads[i].Err = s.before(); reads[i].Err != nil {
			continue
		}
		op := reads[i].Op
		reads[i].Reply = []byte(op.Eval(nil, &object.View{Keys: []object.KeyState{*s.keys[string(op.Reads().Keys[0].Name)]}}, nil).Str)
	}
}

// client records the transfer, and its longest pause.
type client struct {
	bytes.Buffer
	last    time.Time
	longest time.Duration
}

func (c *client) Write(b []byte) (int, error) {
	c.longest, c.last = max(c.longest, time.Since(c.last)), time.Now()
	return c.Buffer.Write(b)
}

func (s *store) export(spoolDir string) (*client, Result, error) {
	c := &client{last: time.Now()}
	result, err := Run(Request{}, Options{Source: s, Client: c, SpoolDir: spoolDir})
	return c, result, err
}

// fields returns the fields of the hash h in a transfer.
func (c *client) fields() (all []rdb.Element, err error) {
	_, file, _ := bytes.Cut(c.Bytes(), []byte("\r\n"))
	for f := rdb.NewFile(bufio.NewReader(bytes.NewReader(file))); ; {
		r, err := f.Next()
		switch {
		case err == io.EOF: //nolint:errorlint // an error that wraps io.EOF is a truncated file
			return all, nil
		case err != nil:
			return nil, err
		case string(r.Key) == "h":
			all = append(all, r.Value.Elements...)
		}
	}
}

func (s *store) exportedFields() []rdb.Element {
	s.t.Helper()
	c, _, err := s.export(s.t.TempDir())
	all, unreadable := c.fields()
	if err = errors.Join(err, unreadable); err != nil {
		s.t.Fatal(err)
	}
	return all
}

func TestAKeyThatGrowsFasterThanItIsRead(t *testing.T) {
	s := newStore(t)
	s.setFields("h", 0, 3500, nil)
	s.before = func() error {
		if s.reads > 20 {
			return FinalError{errors.New("the export follows the writer")}
		}
		s.setFields("h", 2000+1500*s.reads, 3500+1500*s.reads, nil)
		return nil
	}
	all := s.exportedFields()
	for i, e := range all {
		if string(e.Name) != fmt.Sprintf("%06d", i) {
			t.Fatalf("field %d is %s", i, e.Name)
		}
	}
	if len(all) < 3500 {
		t.Errorf("%d fields", len(all))
	}
}

func TestSiblingsAreDroppedOnlyOnRequest(t *testing.T) {
	s := newStore(t)
	s.change("cart", func(m *object.Mutation) {
		m.PutSibling(0, nil, true, []byte("eggs"))
		m.PutSibling(0, nil, true, []byte("bread"))
	})
	if _, _, err := s.export(t.TempDir()); !errors.Is(err, rdb.ErrSiblings) {
		t.Errorf("by default: %v", err)
	}
	var file bytes.Buffer
	_, err := WriteFile(rdb.Format{DropSiblings: true}, Options{Source: s, Client: &file})
	if err != nil || !bytes.Contains(file.Bytes(), []byte(`older siblings (1) of the key "cart"`)) {
		t.Errorf("%q, %v", file.Bytes(), err)
	}
}

func TestAReplacedKeyIsNotMixed(t *testing.T) {
	s := newStore(t)
	s.setFields("h", 0, 3500, []byte("first"))
	s.before = func() error {
		if s.reads%4 == 0 { // more often than small pages could follow
			s.change("h", func(m *object.Mutation) { m.Delete(0) })
			s.setFields("h", 0, 3500, fmt.Append(nil, s.reads))
		}
		return nil
	}
	all := s.exportedFields()
	if len(all) != 3500 || !bytes.Equal(all[0].Value, all[3499].Value) {
		t.Errorf("%d fields, from %s to %s", len(all), all[0].Value, all[len(all)-1].Value)
	}
}

func TestADocumentThatLacksAPartIsReadAgain(t *testing.T) {
	var members []string
	for i := range 300 {
		members = append(members, fmt.Sprintf(`"m%d":1`, i))
	}
	for _, text := range []string{"{" + strings.Join(members, ",") + "}", "[{" + strings.Join(members, "},{") + "}]"} {
		rows, err := jsonrows.Split(&jsonvalue.Value{Kind: jsonvalue.Raw, Text: text}, jsonrows.Layout{PartBytes: 16})
		if err != nil {
			t.Fatal(err)
		}
		s := newStore(t)
		write := func(rows []jsonrows.Row) {
			s.change("doc", func(m *object.Mutation) {
				for _, row := range rows {
					m.SetElement(0, row.Sub, row.Value)
				}
			})
		}
		write(rows[:len(rows)/2])
		s.before = func() error {
			if s.reads == 5 {
				write(rows[len(rows)/2:])
			}
			return nil
		}
		c, _, err := s.export(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		_, file, _ := bytes.Cut(c.Bytes(), []byte("\r\n"))
		for f := rdb.NewFile(bufio.NewReader(bytes.NewReader(file))); ; {
			r, err := f.Next()
			if err != nil {
				t.Fatalf("the file lacks %.20s...: %v", text, err)
			}
			if string(r.Key) == "doc" && string(r.Value.String) == text {
				break
			}
		}
	}
}

func TestALargeKeyGoesThroughAFile(t *testing.T) {
	s := newStore(t)
	value := bytes.Repeat([]byte("0123456"), spoolBlock/5) // a row is longer than a block
	s.setFields("h", 0, 30, value)
	if all := s.exportedFields(); len(all) != 30 || slices.ContainsFunc(all, func(e rdb.Element) bool { return !bytes.Equal(e.Value, value) }) {
		t.Errorf("%d fields, or other values", len(all))
	}
	if _, _, err := s.export(t.TempDir() + "/missing"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without a directory: %v", err)
	}
}

func TestOutages(t *testing.T) {
	errDown := errors.New("the partition is down")
	for _, c := range []struct {
		before int // bytes of a key that can be read
		outage time.Duration
	}{{1, patience / 2}, {1 << 20, patience / 2}, {1, 2 * patience}, {1 << 20, 2 * patience}} {
		synctest.Test(t, func(t *testing.T) {
			s, end := newStore(t), time.Now().Add(c.outage)
			s.change("a", func(m *object.Mutation) { m.Set(0, make([]byte, c.before), 0) })
			s.setFields("h", 0, 3, nil)
			s.before = func() error {
				if s.reads > 1 && time.Now().Before(end) {
					return errDown
				}
				return nil
			}
			sent, result, err := s.export("")
			fields, unreadable := sent.fields()
			if sent.longest > 2*longestSilence {
				t.Errorf("%+v: silent for %v", c, sent.longest)
			}
			var ok bool
			switch {
			case c.outage < patience:
				ok = err == nil && unreadable == nil && len(fields) == 3 && result.Keys == 2
			case c.before == 1:
				ok = errors.Is(err, errDown) && !result.Begun && strings.Trim(sent.String(), "\n") == ""
			default:
				ok = errors.Is(err, errDown) && result.Begun && unreadable != nil && strings.HasSuffix(sent.String(), errDown.Error())
			}
			if !ok {
				t.Errorf("%+v: %+v, error %v, reading: %v", c, result, err, unreadable)
			}
		})
	}
}

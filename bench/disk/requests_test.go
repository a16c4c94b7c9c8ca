package disk

import (
	"bytes"
	"compress/flate"
	"slices"
	"testing"

	"github.com/rondokv/rondo/bench/load"
)

// nextSet returns the key and the value of the next request, the value as a GET would return it.
func nextSet(r *requests) (key string, bulk []byte) {
	request, _ := r.Append(nil)
	request = request[len(r.set):]
	return string(request[:load.KeyDigits]), request[load.KeyDigits+2:]
}

func TestLoadSetsEveryKeyOnceWithRandomValues(t *testing.T) {
	const count = 1000
	r := newRequests(loadCell(Data{Keys: count, ValueSize: 100}), 1)
	var keys []string
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression)
	for range count {
		key, bulk := nextSet(r)
		keys = append(keys, key)
		_, _ = w.Write(bulk[len("$100\r\n") : len(bulk)-2])
	}
	if err := w.Close(); err != nil || packed.Len() < count*100 {
		t.Errorf("the values compress to %d bytes: %v", packed.Len(), err)
	}
	if slices.IsSorted(keys) {
		t.Error("the keys are loaded in order")
	}
	slices.Sort(keys)
	if keys = slices.Compact(keys); len(keys) != count || keys[count-1] != "000000000999" {
		t.Errorf("%d different keys, up to %s", len(keys), keys[len(keys)-1])
	}
}

func TestEveryByteOfAReplyIsChecked(t *testing.T) {
	r := newRequests(loadCell(Data{Keys: 1, ValueSize: 100}), 1)
	_, bulk := nextSet(r)
	if !r.Expects(0, bulk) || !r.Expects(setTag, []byte("+OK\r\n")) {
		t.Error("a right reply is refused")
	}
	if r.Expects(1, bulk) || r.Expects(setTag, bulk) || r.Expects(0, []byte("$-1\r\n")) || r.Expects(0, []byte("+OK\r\n")) {
		t.Error("the reply to another request is accepted")
	}
	for i := range bulk {
		bulk[i] ^= 1
		if r.Expects(0, bulk) {
			t.Errorf("a change of byte %d is accepted", i)
		}
		bulk[i] ^= 1
	}
}

func TestMixAndDistribution(t *testing.T) {
	for distribution, skewed := range map[load.Distribution]bool{load.Uniform: false, load.Zipfian: true} {
		r := newRequests(Cell{Data: Data{Keys: 1000, ValueSize: 100}, Command: Mix, Distribution: distribution}, 1)
		tags, hottest := map[int64]int{}, 0
		for range 2000 {
			_, tag := r.Append(nil)
			if tags[tag]++; tag != setTag {
				hottest = max(hottest, tags[tag])
			}
		}
		if tags[setTag] != 1000 || (hottest > 50) != skewed {
			t.Errorf("%s: %d SETs of 2000 requests, and %d GETs of one key", distribution, tags[setTag], hottest)
		}
	}
}

func TestCompressibleValues(t *testing.T) {
	const size = 10 << 10
	r := newRequests(loadCell(Data{Keys: 1, ValueSize: size, Compressible: true}), 1)
	_, bulk := nextSet(r)
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestSpeed)
	_, _ = w.Write(bulk)
	if err := w.Close(); err != nil || packed.Len() < size/6 || packed.Len() > size/3 {
		t.Errorf("%d bytes compress to %d: %v", size, packed.Len(), err)
	}
	if !r.Expects(0, bulk) || r.Expects(1, bulk) {
		t.Error("the value does not depend on its key")
	}
}

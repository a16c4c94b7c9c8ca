package objectstore

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
)

func TestRemoveAllAsksAgainOnlyForARefusedKey(t *testing.T) {
	const protected = "p/2400"
	var batches, singles atomic.Int64
	b := bucketAt(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			singles.Add(1)
			w.WriteHeader(http.StatusUnavailableForLegalReasons)
			return
		}
		batches.Add(1)
		var request struct {
			Keys []string `xml:"Object>Key"`
		}
		if err := xml.NewDecoder(r.Body).Decode(&request); err != nil {
			t.Error(err)
		}
		results := ""
		for _, key := range request.Keys {
			if key == protected {
				results += "<Error><Key>" + key + "</Key><Code>Refused</Code></Error>"
			} else {
				results += "<Deleted><Key>" + key + "</Key></Deleted>"
			}
		}
		_, _ = fmt.Fprintf(w, "<DeleteResult>%s</DeleteResult>", results)
	})
	var keys []string
	for i := range 2500 {
		keys = append(keys, strconv.Itoa(i))
	}
	batch := func(ctx context.Context, keys []string) ([]string, error) { return b.RemoveBatch(ctx, keys), nil }
	if err := (Remover{Batch: batch, Single: b.Remove}).RemoveAll(t.Context(), keys); !errors.Is(err, ErrRetained) {
		t.Errorf("the error is %v", err)
	}
	if batches.Load() != 3 || singles.Load() != 1 {
		t.Errorf("%d batches and %d single requests; want 3 and 1", batches.Load(), singles.Load())
	}
}

package objectstore

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// listingS3 returns a bucket that lists keys in the given order, and the count of its requests.
func listingS3(t *testing.T, keys []string) (*Bucket, *atomic.Int64) {
	requests := new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		q := r.URL.Query()
		rest := keys[slices.Index(keys, cmp.Or(q.Get("continuation-token"), q.Get("start-after")))+1:]
		var body strings.Builder
		if len(rest) > proofKeys {
			rest = rest[:proofKeys]
			fmt.Fprintf(&body, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", rest[proofKeys-1])
		}
		for _, key := range rest {
			fmt.Fprintf(&body, "<Contents><Key>%s</Key></Contents>", key)
		}
		_, _ = fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", body.String())
	}))
	t.Cleanup(server.Close)
	return must(Connect(t.Context(), "s3://bucket", Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"})), requests
}

func numberedKeys(count int) (sorted, shuffled []string) {
	for i := range count {
		sorted = append(sorted, fmt.Sprintf("dir/%05d", i))
	}
	shuffled = slices.Clone(sorted)
	rand.New(rand.NewPCG(1, 2)).Shuffle(count, func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	return sorted, shuffled
}

func walked(t *testing.T, b *Bucket, after string) (keys []string, err error) {
	err = b.Walk(t.Context(), "dir", after, func(e Entry) bool { keys = append(keys, e.Key); return true })
	return keys, err
}

func TestWalkSortsWhateverTheServerDoes(t *testing.T) {
	for _, count := range []int{3, proofKeys, proofKeys + 200} {
		sorted, shuffled := numberedKeys(count)
		for name, order := range map[string][]string{"sorted": sorted, "shuffled": shuffled} {
			b, _ := listingS3(t, order)
			for _, skipped := range []int{count - 2, 0, count - 1} {
				if got := must(walked(t, b, sorted[skipped])); !slices.Equal(got, sorted[skipped+1:]) {
					t.Errorf("%d %s keys: %d keys follow key %d, or their order is wrong", count, name, len(got), skipped)
				}
			}
		}
	}
}

func TestWalkSkipsPagesOfAServerThatSorts(t *testing.T) {
	keys, _ := numberedKeys(3 * proofKeys)
	b, requests := listingS3(t, keys)
	for range 2 {
		must(walked(t, b, keys[len(keys)-2]))
	}
	if requests.Load() != 3 {
		t.Errorf("%d requests; want one for the proof, and one for each walk", requests.Load())
	}
}

func TestPassOverAnUnsortedListingIsLimited(t *testing.T) {
	sorted, shuffled := numberedKeys(100)
	b, _ := listingS3(t, shuffled)
	for first, wantComplete := range map[int]bool{1: false, 92: false, 93: true} {
		least, complete, err := b.leastKeys(t.Context(), "dir", sorted[first-1], 7)
		check(t, err)
		if !slices.EqualFunc(least, sorted[first:first+7], func(e Entry, key string) bool { return e.Key == key }) || complete != wantComplete {
			t.Errorf("from key %d: %v, complete %v", first, least, complete)
		}
	}
}

func TestWalkFailsIfTheProofWasWrong(t *testing.T) {
	sorted, _ := numberedKeys(proofKeys + 2)
	order := slices.Clone(sorted)
	slices.Reverse(order[proofKeys:])
	b, _ := listingS3(t, order)
	_, err := walked(t, b, "")
	wantError(t, err, "unsorted keys")
}

package command_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/geo"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// fillMap spreads n members evenly over the map, and returns their positions. Member i is named m<i>.
func fillMap(c *servertest.Client, key string, n int) []geo.Point {
	r, points := rand.New(rand.NewPCG(testseed.First(), 1)), make([]geo.Point, n)
	args := []string{"GEOADD", key}
	for i := range points {
		p := geo.Point{Longitude: 360*r.Float64() - 180, Latitude: 170*r.Float64() - 85}
		points[i], args = geo.At(p.Score()), append(args, fmt.Sprint(p.Longitude), fmt.Sprint(p.Latitude), fmt.Sprint("m", i))
		if (i+1)%1000 == 0 {
			c.Want(":1000", args...)
			args = args[:2]
		}
	}
	return points
}

// A search finds every member of its area, and reads only rows near it. With RONDO_COST_FULL=1 two replicas get 100,000 members too.
func TestGeoSearchReadsItsArea(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = "{c}map"
		single, replicated := costSizes()
		for _, setup := range []struct{ replicas, members int }{{1, single}, {2, replicated}} {
			w := servertest.NewCluster(t, setup.replicas+1, setup.replicas)
			primary, other := dialFor(w, key)
			points := fillMap(primary, key, setup.members)
			size := 150e3 * math.Sqrt(1e5/float64(setup.members)) // in meters; some 10 members at the equator
			searches := []geo.Area{
				{Center: geo.Point{}, Radius: size}, {Center: points[7], Radius: size},
				{Center: geo.Point{Longitude: 180, Latitude: 40}, Radius: size},
				{Center: geo.Point{Longitude: -179.9, Latitude: -85}, Radius: size / 3},
				{Center: geo.Point{Longitude: 179.9, Latitude: 84.9}, Box: true, Width: size / 2, Height: size},
				{Center: geo.Point{Longitude: 13, Latitude: 52}, Box: true, Width: 2 * size, Height: size},
			}
			for _, place := range []struct {
				name string
				c    *servertest.Client
				run  servertest.Runner
			}{{"plain", primary, servertest.Plainly}, {"MULTI", primary, servertest.InMulti}, {"script", primary, inScript}, {"no replica", other, servertest.Plainly}, {"script, no replica", other, inScript}} {
				search := func(options string) (names []string) {
					before := w.RowsRead.Load()
					reply := place.run(place.c, strings.Fields("GEOSEARCH "+key+" "+options))[0]
					rows := w.RowsRead.Load() - before
					if reply.IsError() || rows > 1500*int64(setup.replicas) {
						t.Errorf("%d replicas, %s: %s reads %d rows: %.100s", setup.replicas, place.name, options, rows, servertest.Show(reply))
					}
					for _, e := range reply.Elems {
						names = append(names, e.Str)
					}
					slices.Sort(names)
					return names
				}
				for _, area := range searches {
					if got, want := search(optionsOf(area, points[7])), namesIn(area, points); !slices.Equal(got, want) {
						t.Errorf("%d replicas, %s: %+v has %q, want %q", setup.replicas, place.name, area, got, want)
					}
				}
				if got := search("FROMLONLAT 0 0 BYRADIUS 19000 km COUNT 3 ANY"); len(got) != 3 {
					t.Errorf("%d replicas, %s: ANY finds %q", setup.replicas, place.name, got)
				}
			}
		}
	})
}

// With COUNT, a search returns the first members of the whole search, and reads far fewer rows than a crowded area has.
func TestGeoSearchReadsTheNearestMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key, n = "{c}map", 12_000
		w, r := servertest.NewCluster(t, 3, 2), testseed.Rand()
		primary, other := dialFor(w, key)
		for first := 0; first < n; first += 1000 { // a city at the 180th meridian, with a dense center and one crowded address
			args, spread := []string{"GEOADD", key}, []float64{0, 0.01, 0.2, 0.2}[min(first/1000, 3)]
			for i := range 1000 {
				longitude := math.Remainder(180+spread*r.NormFloat64(), 360)
				args = append(args, fmt.Sprint(longitude), fmt.Sprint(50+spread*r.NormFloat64()), fmt.Sprint("m", first+i))
			}
			primary.Want(":1000", args...)
		}
		for _, c := range []struct {
			options string
			few     bool // rows are read
		}{
			{"FROMMEMBER m5000 BYRADIUS 100 km", true}, {"FROMLONLAT -179.9 50.1 BYRADIUS inf km", false},
			{"FROMLONLAT 179.8 49.9 BYBOX 200 100 km", true}, {"FROMLONLAT 179.8 49.9 BYBOX 200 0.01 km", false},
			{"FROMMEMBER m1 BYRADIUS 100 km", false}, {"FROMLONLAT 178 50 BYRADIUS 200 km", false}, {"FROMMEMBER m1500 BYRADIUS 3 m", true},
		} {
			all := strings.Fields("GEOSEARCH " + key + " " + c.options + " ASC WITHDIST")
			want := primary.Do(all...)
			want.Elems = want.Elems[:min(10, len(want.Elems))]
			for way, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript, inTwoSlots} {
				before := w.RowsRead.Load()
				got := run([]*servertest.Client{primary, other}[way%2], append(all, "COUNT", "10"))[0]
				rows := w.RowsRead.Load() - before
				if servertest.Show(got) != servertest.Show(want) || c.few && rows > n/2 {
					t.Errorf("%s, way %d: %d rows read for\n%s, want\n%s", c.options, way, rows, servertest.Show(got), servertest.Show(want))
				}
			}
		}
		for range 40 {
			all := strings.Fields(fmt.Sprint("GEOSEARCH ", key, " FROMLONLAT ", 179.4+0.6*r.Float64(), " ", 49.5+r.Float64(), " BYRADIUS 30 km ASC"))
			want, count := primary.Do(all...), 1+r.IntN(20)
			want.Elems = want.Elems[:min(count, len(want.Elems))]
			primary.Want(servertest.Show(want), append(all, "COUNT", fmt.Sprint(count))...)
		}
	})
}

func optionsOf(a geo.Area, seventh geo.Point) string {
	center := fmt.Sprint("FROMLONLAT ", a.Center.Longitude, a.Center.Latitude)
	if a.Center == seventh {
		center = "FROMMEMBER m7"
	}
	if a.Box {
		return fmt.Sprint(center, " BYBOX ", a.Width, a.Height, " m")
	}
	return fmt.Sprint(center, " BYRADIUS ", a.Radius, " m")
}

// namesIn tests every point.
func namesIn(a geo.Area, points []geo.Point) (names []string) {
	for i, p := range points {
		if math.Abs(p.Latitude-a.Center.Latitude) > 10 { // beyond any area of the test
			continue
		}
		if _, ok := a.Contains(p); ok {
			names = append(names, fmt.Sprint("m", i))
		}
	}
	slices.Sort(names)
	return names
}

// A search sees the writes before it in its transaction or script, and its coordinates keep their digits between nodes.
func TestGeoSearchAfterWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		primary, other := dialFor(servertest.NewCluster(t, 3, 2), "{c}")
		fillMap(primary, "{c}map", 1000)
		for _, run := range []servertest.Runner{servertest.Plainly, servertest.InMulti, inScript} {
			var commands [][]string
			for line := range strings.Lines(`GEOADD {c}map 13.361389 38.115556 m1 13.3614 38.1156 m2 13.3614 38.1157 new
			ZREM {c}map m2
			GEOSEARCHSTORE {c}near {c}map FROMMEMBER new BYRADIUS 100 m
			GEORADIUSBYMEMBER {c}near new 1 km DESC COUNT 1 WITHCOORD`) {
				commands = append(commands, strings.Fields(line))
			}
			replies := run(other, commands...)
			if got := servertest.Show(replies[2]) + servertest.Show(replies[3]); got != `:2[["m1" ["13.36138933897018433" "38.11555639549629859"]]]` {
				t.Error(got)
			}
			other.Do("GEOADD", "{c}map", "0", "0", "m1", "0", "0", "m2", "0", "0", "new")
		}
		other.Want(":3", "GEORADIUS", "{c}map", "0", "0", "1", "km", "STORE", "{c}near", "STORE", "elsewhere")
		other.Want(":3", "ZCARD", "elsewhere")
	})
}

// A search at QUORUM finds a member that its own node has missed, also in a set that is small enough to be one row.
func TestGeoSearchAsksReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 2)
		homes, _ := w.ReplicasOf("{c}")
		stale, fresh := w.Servers[homes[0]].DialForward(), w.Servers[homes[1]].DialForward()
		fillMap(stale, "{c}large", 1000)
		keys := []string{"{c}small", "{c}large"}
		for _, key := range keys {
			stale.Want(":1", "GEOADD", key, "179.9999", "10", "center")
		}
		cut := func(_, _ object.NodeID, _ peerwire.Message) bool { return true }
		w.Lose.Store(&cut)
		w.HeldDown.Store(uint64(homes[0] + 1))
		for _, key := range keys {
			fresh.Want(":1", "AT", "ONE", "GEOADD", key, "-179.9999", "10", "missed")
		}
		w.HeldDown.Store(0)
		w.Lose.Store(nil)
		for _, key := range keys {
			stale.Want(`["center" "missed"]`, "GEORADIUSBYMEMBER", key, "center", "100", "m", "ASC")
		}
	})
}

// costSizes returns the elements of a large collection with one replica, and with two replicas, which take much longer to fill.
func costSizes() (single, replicated int) {
	switch {
	case os.Getenv("RONDO_COST_FULL") != "":
		return 100_000, 100_000
	case testing.Short():
		return 10_000, 10_000
	}
	return 100_000, 10_000
}

package command_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/testseed"
)

const sicily = "GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 12.758489 38.788135 west 0 0 zero"

func TestGeoReplies(t *testing.T) {
	newTwins(t).sameLines(sicily + `
		GEOADD g NX CH 1 1 zero 2 2 two
		GEOADD g XX CH 3 3 two 3 3 no
		GEOADD g 4 4 two 5 5 two
		ZRANGE g 0 -1 WITHSCORES
		GEOADD edge 180 85.05112878 ne -180 -85.05112878 sw
		ZRANGE edge 0 -1 WITHSCORES
		ZADD edge 1.5 fraction
		GEOPOS edge ne sw no fraction
		GEOHASH edge ne sw no fraction
		GEOPOS g
		GEOPOS no a
		GEOHASH no a
		GEODIST g Palermo Catania
		GEODIST g Palermo Catania MI
		GEODIST g Palermo Palermo ft
		GEODIST g Palermo no
		GEODIST no a b yards
		GEODIST g a b km km
		GEOADD g 181 0 a
		GEOADD g 0 -inf a
		GEOADD g 0 85.06 a
		GEOADD g a 1 a
		GEOADD g 1 1 a 2
		GEOADD g NX XX 1 1 a
		GEOADD g NX CH CH
		GEOADD g GT 1 1 a
		GEORADIUS g 15 37 200 km WITHCOORD WITHHASH WITHDIST
		GEORADIUS_RO g 15 37 400 km DESC COUNT 2
		GEORADIUS g 15 37 400 km COUNT 2
		GEORADIUS g 15 37 400 km COUNT 9 ANY ASC
		GEORADIUSBYMEMBER g Palermo 0 m
		GEORADIUSBYMEMBER_RO g Palermo 100 mi ASC WITHDIST
		GEOSEARCH g FROMLONLAT 15 37 BYBOX 400 400 km ASC WITHDIST
		GEOSEARCH g FROMMEMBER Palermo FROMMEMBER Catania BYRADIUS 1 km
		GEOSEARCH g FROMLONLAT 0 0 BYRADIUS inf km ASC
		GEOSEARCHSTORE to g FROMMEMBER west BYRADIUS 1000 km COUNT 2
		ZRANGE to 0 -1 WITHSCORES
		GEORADIUS g 15 37 200 km STORE other STOREDIST to
		ZRANGE to 0 -1
		ZCOUNT to 56.4412 56.4413
		EXISTS other
		GEORADIUSBYMEMBER no a 1 km STORE to
		EXISTS to
		GEORADIUS g 15 37 200 km STORE g
		ZRANGE g 0 -1 WITHSCORES
		SET s v
		GEOADD s 1 1 a
		GEOADD s 999 1 a
		GEOPOS s
		GEODIST s a b
		GEORADIUS s a 1 1 km
		GEOSEARCHSTORE s g FROMLONLAT 15 37 BYRADIUS 200 km
		TYPE s`)
}

func TestGeoInRESP3(t *testing.T) {
	w := newTwins(t)
	w.same(words(sicily)...)
	const want = "*3\r\n*2\r\n,13.36138933897018433\r\n,38.11555639549629859\r\n*2\r\n,0.00000268220901489\r\n,0.00000126736058093\r\n_\r\n"
	if got := w.rondo.do("GEOPOS", "g", "Palermo", "zero", "no").AppendTo(nil, 3); string(got) != want {
		t.Errorf("got %q", got)
	}
}

// Random options, most of them wrong, get Redis's reply or the same one of several errors.
func TestGeoOptions(t *testing.T) {
	w, r := newTwins(t), rand.New(rand.NewPCG(testseed.First(), 1))
	one := func(of string) string { all := strings.Split(of, "|"); return all[r.IntN(len(all))] }
	radius := func() string { return one("300|300|300|300|0|-1|x") + " " + one("km|km|km|MI|ft|m|x") }
	point := func() string { return one("15 37|15 37|15 37|15 37|200 0|0 x") }
	member := func() string { return one("Palermo|Catania|west|no") }
	w.sameLines(sicily + "\n SET s v")
	for range 3000 {
		key, search := one("g|g|g|g|g|g|no|s"), one("GEOSEARCH|geosearchstore to")
		line := []string{
			one("GEORADIUS|GEORADIUS_RO") + " " + key + " " + point() + " " + radius(),
			one("GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO") + " " + key + " " + member() + " " + radius(),
			search + " " + key + " FROMMEMBER " + member() + " BYRADIUS " + radius(),
			search + " " + key + " BYBOX " + one("400|400|-1|x") + " " + radius() + " FROMLONLAT " + point(),
			search + " " + key + " ASC ASC ASC ASC ASC",
		}[r.IntN(5)] + " " + one("ASC|DESC")
		for range r.IntN(4) {
			line += " " + one("WITHDIST|WITHHASH|WITHCOORD|COUNT 9 ANY|COUNT 0|COUNT x|COUNT|ANY|STORE to|STOREDIST|STORE|BYBOX 1 1|BYRADIUS "+radius()+
				"|FROMMEMBER "+member()+"|FROMLONLAT "+point()+"|BYBOX 500 "+radius())
		}
		w.same(words(line)...)
		w.same("ZRANGE", "to", "0", "-1")
	}
}

// Searches among random points, also at the antimeridian and near the poles, find the members that Redis finds, at the same distances.
func TestGeoRandomPoints(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.First(), 2))
	w, found, missed := newTwins(t), 0, 0
	rounds := testseed.Size(40, 10)
	for round := range rounds {
		spread, key := math.Pow(10, 2-6*r.Float64()), fmt.Sprint("g", round)
		longitude, latitude := []float64{180, 360 * r.Float64()}[r.IntN(2)], []float64{85, -85, 0, 160*r.Float64() - 80}[r.IntN(4)]
		point := func() string {
			y := latitude + spread*r.NormFloat64()
			return fmt.Sprint(math.Remainder(longitude+spread*r.NormFloat64(), 360), max(-85.05, min(y, 85.05)))
		}
		length := func() float64 { return spread * 300 * r.Float64() * r.Float64() }
		add, names := "GEOADD "+key, ""
		for i := range 100 {
			add, names = fmt.Sprint(add, " ", point(), " ", i), fmt.Sprint(names, " ", i)
		}
		w.rondo.rows = map[string][]byte{}
		w.sameLines(add + "\nGEOPOS " + key + names + "\nGEOHASH " + key + names + "\nGEODIST " + key + " 1 2 ft")
		for range 15 {
			center := []string{"FROMLONLAT " + point(), "FROMMEMBER " + strconv.Itoa(r.IntN(100))}[r.IntN(2)]
			a, b := length(), length()
			shape, reach := fmt.Sprint("BYRADIUS ", a), a
			if r.IntN(2) == 0 {
				shape, reach = fmt.Sprint("BYBOX ", a, b), (a+b)/2
			}
			const details = " km WITHDIST WITHHASH WITHCOORD"
			args := words("GEOSEARCH " + key + " " + center + " " + shape + details)
			theirs, ours := shownSorted(w.redis.do(args...)), shownSorted(w.rondo.do(args...))
			if len(ours) > len(theirs) && reach > 100 {
				// Redis misses members of a large area near a pole. Its own distances have to confirm them.
				for _, e := range w.redis.do(words("GEOSEARCH " + key + " " + center + " BYRADIUS inf" + details)...).Elems {
					if km, _ := strconv.ParseFloat(e.Elems[1].Str, 64); km <= reach && slices.Contains(ours, show(e)) && !slices.Contains(theirs, show(e)) {
						theirs = append(theirs, show(e))
					}
				}
				slices.Sort(theirs)
				missed++
			}
			if found += len(ours); !slices.Equal(theirs, ours) {
				t.Fatalf("%q: Redis finds %d members, Rondo %d", args, len(theirs), len(ours))
			}
			count := 1 + r.IntN(20)
			some := shownSorted(w.rondo.do(append(args, "COUNT", strconv.Itoa(count), "ANY")...))
			if len(some) != min(count, len(ours)) || slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(ours, s) }) {
				t.Fatalf("%q with COUNT %d ANY: %q", args, count, some)
			}
		}
	}
	if t.Logf("Redis has missed members in %d searches", missed); found < 25*rounds || missed > rounds/2 {
		t.Errorf("the searches have found %d members, and %d searches more than in Redis", found, missed)
	}
}

func shownSorted(v resp.Value) (all []string) {
	for _, e := range v.Elems {
		all = append(all, show(e))
	}
	slices.Sort(all)
	return all
}

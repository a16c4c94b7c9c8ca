package resp

import (
	"fmt"
	"strings"
)

// Geo.
const (
	ErrGeoUnit        Error = "ERR unsupported unit provided. please use M, KM, FT, MI"
	ErrGeoMember      Error = "ERR could not decode requested zset member"
	ErrGeoRadius      Error = "ERR need numeric radius"
	ErrGeoWidth       Error = "ERR need numeric width"
	ErrGeoHeight      Error = "ERR need numeric height"
	ErrGeoRadiusSign  Error = "ERR radius cannot be negative"
	ErrGeoBoxSign     Error = "ERR height or width cannot be negative"
	ErrGeoCount       Error = "ERR COUNT must be > 0"
	ErrGeoAny         Error = "ERR the ANY argument requires COUNT argument"
	ErrGeoRadiusStore Error = "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	ErrGeoSearchStore Error = "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
)

// InvalidPosition refuses a point that is not on the map.
func InvalidPosition(longitude, latitude float64) Error {
	pair := strings.NewReplacer("+Inf", "inf", "-Inf", "-inf").Replace(fmt.Sprintf("%f,%f", longitude, latitude))
	return Error("ERR invalid longitude,latitude pair " + pair)
}

// NeedsGeoCenter refuses a search without a center; name as the client has written it.
func NeedsGeoCenter(name []byte) Error {
	return Error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + string(name))
}

// NeedsGeoShape refuses a search without a circle or a box; name as the client has written it.
func NeedsGeoShape(name []byte) Error {
	return Error("ERR exactly one of BYRADIUS and BYBOX can be specified for " + string(name))
}

package command

import "github.com/rondokv/rondo/datatype/object"

// The geo commands work on sorted sets whose scores are positions: see package geo.
func geoCommands() []Command {
	const sorted = object.TypeSortedSet
	return []Command{
		{Name: "geoadd", Parse: parseGeoAdd, notify: notifyScores},
		{Name: "geopos", Parse: readingEach(sorted, elementPosition), Hits: HitSeen},
		{Name: "geohash", Parse: readingEach(sorted, elementGeohash), Hits: HitSeen},
		{Name: "geodist", Parse: parseGeoDist, Hits: HitSeen},

		{Name: "geosearch", Parse: geoForm{center: centerInOptions}.parse, Hits: HitSeen},
		{Name: "geosearchstore", Parse: geoForm{center: centerInOptions, stores: true}.parse, Hits: HitSeen},
		{Name: "georadius", Parse: geoForm{center: centerPoint, stores: true}.parse, Hits: HitSeen, notify: notifyAs("georadiusstore")},
		{Name: "georadius_ro", Parse: geoForm{center: centerPoint}.parse, Hits: HitSeen},
		{Name: "georadiusbymember", Parse: geoForm{center: centerMember, stores: true}.parse, Hits: HitSeen, notify: notifyAs("georadiusstore")},
		{Name: "georadiusbymember_ro", Parse: geoForm{center: centerMember}.parse, Hits: HitSeen},
	}
}

package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// The geo commands work on sorted sets whose scores are positions: see package geo.
func geoCommands() []command.Command {
	const sorted = object.TypeSortedSet
	return []command.Command{
		{Name: "geoadd", Parse: parseGeoAdd, Notify: notifyScores},
		{Name: "geopos", Parse: readingEach(sorted, elementPosition), Hits: command.HitSeen},
		{Name: "geohash", Parse: readingEach(sorted, elementGeohash), Hits: command.HitSeen},
		{Name: "geodist", Parse: parseGeoDist, Hits: command.HitSeen},

		{Name: "geosearch", Parse: geoForm{center: centerInOptions}.parse, Hits: command.HitSeen},
		{Name: "geosearchstore", Parse: geoForm{center: centerInOptions, stores: true}.parse, Hits: command.HitSeen},
		{Name: "georadius", Parse: geoForm{center: centerPoint, stores: true}.parse, Hits: command.HitSeen, Notify: command.NotifyAs("georadiusstore")},
		{Name: "georadius_ro", Parse: geoForm{center: centerPoint}.parse, Hits: command.HitSeen},
		{Name: "georadiusbymember", Parse: geoForm{center: centerMember, stores: true}.parse, Hits: command.HitSeen, Notify: command.NotifyAs("georadiusstore")},
		{Name: "georadiusbymember_ro", Parse: geoForm{center: centerMember}.parse, Hits: command.HitSeen},
	}
}

package moment

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // a container may have no zone files

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
)

// Format returns a time in UTC, as RFC 3339 with milliseconds.
func Format(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

var (
	errForm = errors.New(`expected a time such as 2027-01-02T14:07:12Z, "2027-01-02 15:07 Europe/Paris", 14:07, "10 minutes ago" or latest`)

	errEntryID = errors.New("the id of a feed entry is later than its write: give the entry's stamp")

	feedStamp   = regexp.MustCompile(`(?i)^[0-9a-f]{40}$`)
	entryID     = regexp.MustCompile(`^\d{13}-\d+$`)
	unixSeconds = regexp.MustCompile(`^@?(\d{10}(?:\.\d+)?)$`)
	unixMillis  = regexp.MustCompile(`^@?(\d{13})$`)
	agePart     = regexp.MustCompile(`(?i)^(?:(\d+(?:\.\d+)?) ?|an? )(ms|milliseconds?|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?)(?:,? (?:and )?|(\d)|$)`)
	timeOfDay   = regexp.MustCompile(`(?i)(?:^|[ t])(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?(?: ?([ap]m)\b)?`)
	wholeHour   = regexp.MustCompile(`(?i)((?:^| )\d\d?) ?([ap]m)\b`)
	dateWord    = regexp.MustCompile(`(?i)^(\d.*|today|yesterday)$`)
	offset      = regexp.MustCompile(`(?i)^(?:utc|gmt)?([+-])(0?\d|1[0-4])(?::?([0-5]\d))?$`)
	// The abbreviations of the zone database. Those that are also words need capitals, since they could be the name of a backup.
	abbreviation = regexp.MustCompile(`^(?:(?i:utc|gmt|(?:a[cewk]?|[cehimnp]|nz)[sd]t|[bjks]st|[ce]es?t|(?:hk|pk|sas|chs)t|msk|wib|wita)|[MW]ES?T|[CEW]AT|WIT)$`)
)

// Parse reads a time or the stamp of a feed entry, and cuts it to milliseconds. A text without a zone is in the zone of now.
func Parse(text string, now time.Time) (t time.Time, err error) {
	text = strings.Join(strings.Fields(text), " ")
	age, relative := strings.CutSuffix(strings.ToLower(text), " ago")
	var d time.Duration
	switch {
	case feedStamp.MatchString(text):
		reading, _ := strconv.ParseUint(text[:16], 16, 64) // the pattern has checked it
		t = time.UnixMilli(object.HLC(reading).UnixMilli())
	case entryID.MatchString(text):
		err = errEntryID
	case relative, agePart.MatchString(age):
		d, err = parseAge(age)
		t = now.Add(-d)
	case unixSeconds.MatchString(text), unixMillis.MatchString(text):
		d, err = parseAge(unixMillis.ReplaceAllString(unixSeconds.ReplaceAllString(text, "${1}s"), "${1}ms"))
		t = time.Unix(0, int64(d))
	default:
		t, err = parseCalendar(wholeHour.ReplaceAllString(text, "${1}:00${2}"), now)
	}
	if err != nil || t.Unix() <= 0 {
		return time.Time{}, cmp.Or(err, errForm)
	}
	return t.Truncate(time.Millisecond), nil
}

func parseAge(text string) (age time.Duration, _ error) {
	const limit = 100 * 365 * 24 * time.Hour // far from an overflow
	for text != "" {
		m := agePart.FindStringSubmatch(text)
		if m == nil {
			return 0, errForm
		}
		unit := m[2][:1]
		if m[2] == "ms" || strings.HasPrefix(m[2], "milli") {
			unit = "ms"
		}
		part, err := conf.ParseDuration(cmp.Or(m[1], "1") + unit)
		if err != nil || part > limit-age {
			return 0, errForm
		}
		age, text = age+part, m[3]+text[len(m[0]):]
	}
	return age, nil
}

// parseCalendar reads a time of day, with a date and a zone around it in any order.
func parseCalendar(text string, now time.Time) (time.Time, error) {
	m := timeOfDay.FindStringSubmatch(text)
	if m == nil {
		return time.Time{}, errForm
	}
	clock, isClock := parseAny(m[1]+cmp.Or(m[2], ":00")+strings.ToUpper(m[3]), "15:04:05", "3:04:05PM")
	var date, zones []string
	for word := range strings.FieldsSeq(strings.ReplaceAll(strings.Replace(text, m[0], " ", 1), ",", " ")) {
		if _, isName := parseAny(word, "Jan", "January", "Mon", "Monday"); isName || dateWord.MatchString(word) {
			date = append(date, strings.ToLower(word))
		} else if !strings.EqualFold(word, "at") {
			zones = append(zones, word)
		}
	}
	if len(zones) == 2 && offset.MatchString(zones[0]) && (abbreviation.MatchString(zones[1]) || offset.MatchString(zones[1])) { // as in "+0100 CET"
		zones = zones[:1]
	}
	z, err := parseZone(strings.Join(zones, ""), now)
	if err != nil {
		return time.Time{}, err
	}
	day, isDate := parseDate(date, now.In(z.location))
	if !isClock || !isDate {
		return time.Time{}, errForm
	}
	return z.resolve(clock.AddDate(day.Year(), int(day.Month())-1, day.Day()-1))
}

func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

func parseDate(words []string, now time.Time) (time.Time, bool) {
	switch strings.Join(words, " ") {
	case "", "today":
		return now, true
	case "yesterday":
		return time.Date(now.Year(), now.Month(), now.Day()-1, 0, 0, 0, 0, time.UTC), true
	}
	weekday := ""
	if _, ok := parseAny(words[0], "Mon", "Monday"); ok {
		weekday, words = words[0], words[1:]
	}
	if day, ok := parseAny(strings.Join(words, " "), "Jan 2", "2 Jan", "January 2", "2 January"); ok { // the latest such day
		year := now.Year()
		if day.Format("01-02") > now.Format("01-02") {
			year--
		}
		words = append(words, strconv.Itoa(year))
	}
	day, ok := parseAny(strings.Join(words, " "), "2006-1-2", "2006/1/2", "Jan 2 2006", "2 Jan 2006", "January 2 2006", "2 January 2006")
	return day, ok && strings.HasPrefix(strings.ToLower(day.Weekday().String()), weekday)
}

// zone is a time zone, perhaps only during its summer time or its standard time.
type zone struct {
	location     *time.Location
	abbreviation string // empty: all year
}

func parseZone(name string, now time.Time) (zone, error) {
	upper := strings.ToUpper(name)
	switch m := offset.FindStringSubmatch(name); {
	case name == "":
		return zone{location: now.Location()}, nil
	case upper == "Z", upper == "UTC", upper == "GMT":
		return zone{location: time.UTC}, nil
	case m != nil:
		d, err := time.ParseDuration(m[1] + m[2] + "h0" + m[3] + "m")
		return zone{location: time.FixedZone(name, int(d.Seconds()))}, err
	}
	for months := range 12 {
		if local, _ := now.AddDate(0, -months, 0).Zone(); strings.EqualFold(local, name) {
			return zone{now.Location(), local}, nil
		}
	}
	usual := map[string]string{
		"CET": "Europe/Paris", "CEST": "Europe/Paris", "EET": "Europe/Athens", "EEST": "Europe/Athens", "JST": "Asia/Tokyo", "KST": "Asia/Seoul",
		"EST": "America/New_York", "EDT": "America/New_York", "PST": "America/Los_Angeles", "PDT": "America/Los_Angeles",
	}
	if place := usual[upper]; place != "" {
		location, err := time.LoadLocation(place)
		return zone{location, upper}, err
	}
	for _, spelling := range spellings(name) {
		if location, err := time.LoadLocation(spelling); err == nil && len(name) > len("CEST") {
			return zone{location: location}, nil
		}
	}
	return zone{}, errors.New("the time zone " + strconv.Quote(name) + " is unknown or ambiguous: write an offset such as +05:30, or a name such as Asia/Kolkata")
}

// spellings returns a name with its words in each case that the zone database uses, as in US/Eastern and Europe/Isle_of_Man.
func spellings(name string) []string {
	const maxWords = 5
	all := []string{strings.ToLower(name)}
	for _, at := range regexp.MustCompile(`[a-z]+`).FindAllStringIndex(all[0], maxWords) {
		for _, s := range all {
			for _, end := range []int{at[0] + 1, at[1]} {
				all = append(all, s[:at[0]]+strings.ToUpper(s[at[0]:end])+s[end:])
			}
		}
	}
	return append(all, name)
}

// resolve returns the only time at which the zone's clocks show what UTC shows at wall.
func (z zone) resolve(wall time.Time) (time.Time, error) {
	var found []time.Time
	for _, days := range []int{-1, 1} { // the offsets before and after a change
		_, seconds := wall.AddDate(0, 0, days).In(z.location).Zone()
		t := wall.Add(-time.Duration(seconds) * time.Second).In(z.location)
		if name, actual := t.Zone(); actual == seconds && cmp.Or(z.abbreviation, name) == name {
			found = append(found, t)
		}
	}
	switch found = slices.CompactFunc(found, time.Time.Equal); len(found) {
	case 0:
		return time.Time{}, fmt.Errorf("%s does not exist in the zone %s, because of daylight saving time: write the time with an offset, or in UTC",
			wall.Format(time.DateTime), cmp.Or(z.abbreviation, z.location.String()))
	case 1:
		return found[0], nil
	}
	return time.Time{}, fmt.Errorf("%s occurs twice, because daylight saving time ends: write %s or %s",
		wall.Format(time.DateTime), found[0].Format(time.RFC3339Nano), found[1].Format(time.RFC3339Nano))
}

package moment

import (
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	chicago, err := time.LoadLocation("America/Chicago")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 1, 2, 20, 37, 0, 0, chicago) // in UTC it is the next day
	for want, texts := range map[string][]string{
		"2027-01-02T14:07:00.000Z": {
			"2027-01-02T14:07:00Z", "2027-01-02T14:07Z", " 2027-01-02  14:07 UTC ", "2027-01-02 08:07", "2027/1/2 8:07 am", "8:07", "today 08:07:00",
			"yesterday 14:07 GMT", "2027-01-02T19:37:00+05:30", "2027-01-02 06:07-0800", "2027-01-02 15:07 +01", "2027-01-02 16:07 UTC+2",
			"2027-01-02 15:07 Europe/Paris", "9:07 America/New_York", "9:07 US/Eastern", "9:07 America/Port-au-Prince", "2027-01-02 15:07 +0100 CET",
			"Sat Jan  2 14:07:00 UTC 2027", "Sat Jan  2 03:07:00 PM CET 2027", "Sat 02 Jan 2027 08:07:00 AM CST", "Sat, 02 Jan 2027 09:07:00 -0500",
			"Sat Jan  2 17:07:00 +03 2027", "January 2, 2027 6:07am PST", "1798898820", "@1798898820", "1798898820000",
			"750 minutes ago", "12h30m ago", "12.5 hours ago", "12 hours and 30 min ago", "45000s ago", "45000000ms ago", "750m", "Jan 2 8:07",
			"yesterday at 14:07 UTC", "at 8:07", "2027-01-02 15:07 +01:00", "2027-01-02 19:37 +0530 IST", "2027-01-02 17:07:00 +0300 +03",
		},
		"2027-01-02T14:07:12.480Z": {"2027-01-02T14:07:12.480Z", "2027-01-02T14:07:12,4809+00:00", "8:07:12.48", "1798898832.48", "1798898832480"},
		"2026-12-26T08:16:50.432Z": {"01a2b16c8b0000076d3f0c52a91e47b800000002"},
		"the entry's stamp":        {"1798274400050-0"},
		"2026-12-27T02:37:00.000Z": {"a week ago", "7d ago", "6 days, 24 hours ago", "26 December 20:37"},
		"2027-01-02T22:00:00.000Z": {"4pm", "Jan 2 4 pm", "5pm EST"},
		"2026-11-01T06:30:00.000Z": {"2026-11-01 01:30 CDT"},
		"2026-11-01T07:30:00.000Z": {"2026-11-01 01:30 CST"},
		"occurs twice":             {"2026-11-01 01:30", "2026-10-25 02:30 Europe/Paris"},
		"does not exist":           {"2026-03-08 02:30", "2026-07-01 12:00 PST"},
		"unknown or ambiguous":     {"14:07 IST", "14:07 BST", "14:07 MST", "14:07 Mars/Olympus", "14:07 +25", "14:07 +01:00 base", "14:07+01:00 dump.rdb"},
		"expected a time": {
			"", "ago", "10", "13pm", "5m UTC", "-5m ago", "2 months ago", "99999w ago", "1407", "20270102", "20270102140712", "2027-01-02", "24:07", "14:07 pm",
			"2027-02-30 14:07", "01/02/2027 14:07", "Sun Jan 2 14:07 2027", "Friday 14:07", "0001-01-01T00:00:00Z", "14:07 15:07",
		},
	} {
		for _, text := range texts {
			for _, text := range []string{text, strings.ToLower(text), strings.ToUpper(text)} {
				got, err := Parse(text, now)
				if err == nil && Format(got) != want || err != nil && !strings.Contains(err.Error(), want) {
					t.Errorf("%q is %s, %v; want %s", text, Format(got), err, want)
				}
			}
		}
	}
}

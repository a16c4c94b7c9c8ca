package main

import "regexp"

// placementText explains a placement rule that a ring cannot meet. Nodes send the rule as ring.Relaxation prints it, and scripts
// read that form from the JSON.
func placementText(rule string) string {
	for _, form := range [][2]string{
		{`few-nodes: (\d+) of (\d+)(.*)`, "too few nodes$3 for $2 copies of each key: add nodes (now $1)"},
		{`few-racks: (\d+) of (\d+)(.*)`, "some copies of a key share a rack$3: separate copies need $2 racks (now $1)"},
		{`few-datacenters: (\d+) of (\d+)`, "some copies of a key share a datacenter: separate copies need $2 datacenters (now $1)"},
		{`\w+-capped: (.*) gets (\d+) vnodes instead of (\d+)`, "$1 holds $2 vnodes, not the $3 of its weight, so that the copies of a key stay apart"},
	} {
		if pattern := regexp.MustCompile("^" + form[0] + "$"); pattern.MatchString(rule) {
			return pattern.ReplaceAllString(rule, form[1]) + "\n"
		}
	}
	return "placement rule not met: " + rule + "\n"
}

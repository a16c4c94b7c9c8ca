package conf

import (
	"fmt"
	"strconv"
	"strings"
)

const maxPercentiles = 100

// Percentiles are numbers from 0 to 100, separated by spaces.
type Percentiles string

// Values returns the numbers in their order. It leaves out each word that is no percentile.
func (p Percentiles) Values() (values []float64) {
	for word := range strings.FieldsSeq(string(p)) {
		if v, err := strconv.ParseFloat(word, 64); err == nil && v >= 0 && v <= 100 {
			values = append(values, v)
		}
	}
	return values
}

func percentiles(field func(*Config) *Percentiles) codec {
	expects := fmt.Sprintf("up to %d numbers from 0 to 100, separated by spaces", maxPercentiles)
	return textCodec(KindText, expects, field, func(text string) (Percentiles, bool) {
		var words []string
		for _, v := range Percentiles(text).Values() {
			words = append(words, strconv.FormatFloat(v, 'f', -1, 64))
		}
		return Percentiles(strings.Join(words, " ")), len(words) == len(strings.Fields(text)) && len(words) <= maxPercentiles
	}).separatedBy(" ")
}

package conf

import "strings"

// eventClasses reads the letters of Redis's notify-keyspace-events, and prints them in its order.
func eventClasses(field func(*Config) *string) codec {
	const all, some = "g$lshzxetd", "g$lshzxetdn"
	return textCodec(KindText, "letters of Ag$lshzxeKEtmdn", field, func(text string) (string, bool) {
		if strings.Trim(text, "AKEm"+some) != "" {
			return "", false
		}
		has := func(letter rune) bool {
			return strings.ContainsRune(text, letter) || strings.ContainsRune(all, letter) && strings.Contains(text, "A")
		}
		var b strings.Builder
		if !strings.ContainsFunc(all, func(letter rune) bool { return !has(letter) }) {
			b.WriteByte('A')
		} else {
			for _, letter := range some {
				if has(letter) {
					b.WriteRune(letter)
				}
			}
		}
		if b.String() == "A" && has('n') {
			b.WriteByte('n')
		}
		for _, letter := range "KEm" {
			if has(letter) {
				b.WriteRune(letter)
			}
		}
		return b.String(), true
	})
}

package conf

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// codec reads and prints one field of Config. What get prints, set reads back.
type codec struct {
	Kind    Kind
	Expects string   // completes "expected ..."
	Values  []string // the words of an enum

	set   func(c *Config, text string) bool // false and no change when the text is not acceptable
	get   func(c *Config) string
	redis func(c *Config) string // nil: as get
	// mistake completes "expected ..." for a text that set has refused; nil: Expects does.
	mistake func(text string) string
	// separator joins the items of a YAML list into the text that set reads. It is empty unless the value is a list of words.
	separator string
}

const (
	expectAddress    = "host:port such as 127.0.0.1:6379 (no host: every address; port 0: any free one)"
	expectAdvertised = "a host or host:port that clients can dial, not a wildcard"
)

// newCodec returns the codec of a field. parse reports whether a text is acceptable; format is its inverse.
func newCodec[T any](kind Kind, expects string, field func(*Config) *T, format func(T) string, parse func(text string) (T, bool)) codec {
	return codec{
		Kind: kind, Expects: expects,
		set: func(c *Config, text string) bool {
			v, ok := parse(text)
			if ok {
				*field(c) = v
			}
			return ok
		},
		get: func(c *Config) string { return format(*field(c)) },
	}
}

// textCodec is newCodec for a field that holds its own text, in the normal form that parse returns.
func textCodec[T ~string](kind Kind, expects string, field func(*Config) *T, parse func(text string) (T, bool)) codec {
	return newCodec(kind, expects, field, func(v T) string { return string(v) }, parse)
}

// password is taken as it is, blanks and all.
func password(maxBytes int, field func(*Config) *string) codec {
	return textCodec(KindText, fmt.Sprintf("a password of at most %d bytes", maxBytes), field, func(text string) (string, bool) {
		return text, len(text) <= maxBytes
	})
}

func filePath(expects string, optional bool, field func(*Config) *string) codec {
	return textCodec(KindPath, expects, field, func(text string) (string, bool) {
		return text, (text != "" || optional) && !strings.ContainsRune(text, 0)
	})
}

// permissions reads the permission bits of a file, as chmod does.
func permissions(field func(*Config) *fs.FileMode) codec {
	format := func(m fs.FileMode) string { return strconv.FormatUint(uint64(m), 8) }
	return newCodec(KindInteger, "an octal number from 0 to 777, such as 770", field, format, func(text string) (fs.FileMode, bool) {
		n, err := strconv.ParseUint(text, 8, 9)
		return fs.FileMode(n), err == nil
	})
}

// separatedBy marks a value as a list of words, which a file may write as a YAML list.
func (k codec) separatedBy(separator string) codec {
	k.separator = separator
	return k
}

// listWords returns the words of a,b or of a YAML list, without its comments.
func listWords(text string) (words []string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(" "+line, " #")
		words = append(words, strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune("[], \"'\n", r) })...)
	}
	return slices.DeleteFunc(words, func(word string) bool { return word == "-" })
}

// address reads host:port; a derived one may be empty, a closable one off.
func address(derived, closable bool, field func(*Config) *string) codec {
	expects := expectAddress
	if closable {
		expects += ", or off"
	}
	return textCodec(KindAddress, expects, field, func(text string) (string, bool) {
		if strings.EqualFold(text, Off) {
			return Off, closable
		}
		_, _, err := splitAddress(text)
		return text, err == nil || derived && text == ""
	})
}

// advertised reads host or host:port. A wildcard host is refused: clients could
// not dial it.
func advertised(field func(*Config) *string) codec {
	return textCodec(KindAddress, expectAdvertised, field, func(text string) (string, bool) {
		host := trimBrackets(text)
		if h, port, err := splitAddress(text); err == nil {
			if port == 0 {
				return "", false
			}
			host = h
		}
		return text, !strings.ContainsAny(host, " []/?") && host != "0.0.0.0" && host != "::" && (host != "" || text == "")
	})
}

func enum[T ~string](field func(*Config) *T, values ...T) codec {
	var words []string
	for _, v := range values {
		words = append(words, string(v))
	}
	k := textCodec(KindEnum, "one of "+strings.Join(words, ", "), field, func(text string) (T, bool) {
		word := T(strings.ToLower(text))
		return word, slices.Contains(values, word)
	})
	k.Values = words
	return k
}

// level reads a level of the log, by Redis's names too.
func level(field func(*Config) *slog.Level) codec {
	format := func(l slog.Level) string { return strings.ToLower(l.String()) }
	k := newCodec(KindEnum, "one of debug, info, warn, error", field, format, func(text string) (slog.Level, bool) {
		switch strings.ToLower(text) {
		case "debug", "verbose":
			return slog.LevelDebug, true
		case "info", "notice":
			return slog.LevelInfo, true
		case "warn", "warning":
			return slog.LevelWarn, true
		case "error":
			return slog.LevelError, true
		}
		return 0, false
	})
	k.Values = []string{"debug", "info", "warn", "error"}
	k.redis = func(c *Config) string {
		switch *field(c) {
		case slog.LevelDebug:
			return "debug"
		case slog.LevelInfo:
			return "notice"
		}
		return "warning"
	}
	return k
}

func boolean(field func(*Config) *bool) codec {
	format := func(yes bool) string {
		if yes {
			return "yes"
		}
		return "no"
	}
	return newCodec(KindBool, "yes or no", field, format, parseBoolean)
}

func parseBoolean(text string) (yes, ok bool) {
	switch strings.ToLower(text) {
	case "yes", "true", "on", "1":
		return true, true
	case "no", "false", "off", "0":
		return false, true
	}
	return false, false
}

func integer(lo, hi int, field func(*Config) *int) codec {
	return newCodec(KindInteger, fmt.Sprintf("a whole number from %d to %d", lo, hi), field, strconv.Itoa, func(text string) (int, bool) {
		n, err := strconv.Atoi(text)
		return n, err == nil && n >= lo && n <= hi
	})
}

// autoInteger is a number from 1 to hi, or "auto" for 0.
func autoInteger(hi int, field func(*Config) *int) codec {
	k := integer(1, hi, field)
	return withWord(k, "auto or "+k.Expects, "auto", 0, field)
}

func powerOfTwo(lo, hi int, field func(*Config) *int) codec {
	return newCodec(KindInteger, fmt.Sprintf("a power of two from %d to %d", lo, hi), field, strconv.Itoa, func(text string) (int, bool) {
		n, err := strconv.Atoi(text)
		return n, err == nil && n >= lo && n <= hi && n&(n-1) == 0
	})
}

func size(lo, hi int64, field func(*Config) *int64) codec {
	expects := fmt.Sprintf("a size from %s to %s, such as %s", FormatSize(lo), FormatSize(hi), FormatSize(clamp(256*mb, lo, hi)))
	k := newCodec(KindSize, expects, field, FormatSize, func(text string) (int64, bool) {
		n, err := ParseSize(text)
		return n, err == nil && n >= lo && n <= hi
	})
	k.redis = func(c *Config) string { return strconv.FormatInt(*field(c), 10) }
	return k
}

// orWord lets a size be a word too, which stands for value.
func (k codec) orWord(word string, value int64, field func(*Config) *int64) codec {
	return withWord(k, word+" or "+k.Expects, word, value, field)
}

// orOff lets a duration be the word off too, which stands for 0.
func (k codec) orOff(field func(*Config) *time.Duration) codec {
	return withWord(k, k.Expects+", or "+Off, Off, 0, field)
}

// withWord returns a codec like k that reads and prints value as word.
func withWord[T comparable](k codec, expects, word string, value T, field func(*Config) *T) codec {
	orWord := func(get func(*Config) string) func(*Config) string {
		return func(c *Config) string {
			if *field(c) == value {
				return word
			}
			return get(c)
		}
	}
	set := k.set
	k.set = func(c *Config, text string) bool {
		if strings.EqualFold(text, word) {
			*field(c) = value
			return true
		}
		return set(c, text)
	}
	k.Expects, k.get = expects, orWord(k.get)
	if k.redis != nil {
		k.redis = orWord(k.redis)
	}
	return k
}

// span is the range of a duration. A bare number counts in unit; zero means that a
// unit must be written. Redis's own settings have one, and print as a number.
type span struct{ lo, hi, unit time.Duration }

func duration(expects string, r span, field func(*Config) *time.Duration) codec {
	return newCodec(KindDuration, expects, field, r.format, r.parse)
}

func (r span) parse(text string) (time.Duration, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && r.unit > 0 {
		return time.Duration(n) * r.unit, n >= int64(r.lo/r.unit) && n <= int64(r.hi/r.unit)
	}
	d, err := ParseDuration(text)
	return d, err == nil && d >= r.lo && d <= r.hi && (r.unit == 0 || d%r.unit == 0)
}

func (r span) format(d time.Duration) string {
	if r.unit > 0 {
		return strconv.FormatInt(int64(d/r.unit), 10)
	}
	return formatDuration(d)
}

// formatDuration drops the zero units that time.Duration.String appends.
func formatDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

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

const (
	kb int64 = 1 << 10
	mb int64 = 1 << 20
	gb int64 = 1 << 30
	tb int64 = 1 << 40
)

var errNotSize = errors.New("not a size")

// ParseSize reads a number of bytes as Redis writes it: no unit or b is bytes,
// k m g count in thousands, kb mb gb in 1024s. KiB MiB GiB mean the same as kb
// mb gb, and t, tb, TiB follow the pattern. Case does not matter.
func ParseSize(text string) (int64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	digits := strings.TrimRight(text, "bgikmt")
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 || digits[0] == '+' || digits[0] == '-' {
		return 0, errNotSize
	}
	unit, ok := sizeUnit(text[len(digits):])
	if !ok || n > math.MaxInt64/unit {
		return 0, errNotSize
	}
	return n * unit, nil
}

func sizeUnit(suffix string) (int64, bool) {
	switch suffix {
	case "", "b":
		return 1, true
	case "k":
		return 1e3, true
	case "m":
		return 1e6, true
	case "g":
		return 1e9, true
	case "t":
		return 1e12, true
	case "kb", "kib":
		return kb, true
	case "mb", "mib":
		return mb, true
	case "gb", "gib":
		return gb, true
	case "tb", "tib":
		return tb, true
	}
	return 0, false
}

// FormatSize writes n in the largest of gb, mb, kb that divides it, so that
// ParseSize reads the same number back.
func FormatSize(n int64) string {
	for _, u := range []struct {
		size int64
		name string
	}{{gb, "gb"}, {mb, "mb"}, {kb, "kb"}} {
		if n != 0 && n%u.size == 0 {
			return strconv.FormatInt(n/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

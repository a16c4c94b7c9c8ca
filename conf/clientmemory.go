package conf

import (
	"strconv"
	"strings"
)

// ClientMemory is a value of maxmemory-clients. The zero value is no limit.
type ClientMemory struct {
	Bytes   int64 // or Auto
	Percent int   // of memory.limit; 0: Bytes applies
}

// leastClientMemory is the lowest limit that takes effect, as in Redis.
const leastClientMemory = 128 * kb

// ClientMemoryLimits returns the bytes of all clients from which they are delayed or evicted, and the bytes that one command, one
// transaction, or all queued messages may take. Both are 0 without a limit. REQUIRES: c is resolved.
func (c Config) ClientMemoryLimits() (total, ceiling int64) {
	m, whole := c.MaxMemoryClients, max(c.MemoryLimit, 0)
	total = m.Bytes
	switch {
	case m.Percent > 0:
		total = whole / 100 * int64(m.Percent)
	case m.Bytes == Auto:
		// The default must not refuse a value that proto-max-bulk-len allows.
		total, ceiling = whole/8, max(whole/2, c.MaxBulk+mb)
	}
	if total == 0 {
		return 0, 0
	}
	total = max(total, leastClientMemory)
	return total, max(total, ceiling)
}

func clientMemory() codec {
	field := func(c *Config) *ClientMemory { return &c.MaxMemoryClients }
	k := newCodec(KindSize, "auto, a size such as 256mb, a percentage such as 10%, or 0", field, ClientMemory.format, parseClientMemory)
	// Programs read the reply of CONFIG GET as Redis writes it, so auto is shown as a number.
	k.redis = func(c *Config) string {
		m := c.MaxMemoryClients
		if m.Percent > 0 {
			return m.format()
		}
		if m.Bytes == Auto {
			m.Bytes, _ = c.ClientMemoryLimits()
		}
		return strconv.FormatInt(m.Bytes, 10)
	}
	return k
}

func (m ClientMemory) format() string {
	switch {
	case m.Percent > 0:
		return strconv.Itoa(m.Percent) + "%"
	case m.Bytes == Auto:
		return "auto"
	}
	return FormatSize(m.Bytes)
}

func parseClientMemory(text string) (ClientMemory, bool) {
	if strings.EqualFold(text, "auto") {
		return ClientMemory{Bytes: Auto}, true
	}
	if digits, ok := strings.CutSuffix(text, "%"); ok {
		n, err := strconv.ParseUint(digits, 10, 8)
		return ClientMemory{Percent: int(n)}, err == nil && n <= 100
	}
	n, err := ParseSize(text)
	return ClientMemory{Bytes: n}, err == nil
}

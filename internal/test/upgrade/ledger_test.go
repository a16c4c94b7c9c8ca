//go:build blackbox

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

var errWrong = errors.New("wrong result")

// state is what the client knows about an item.
type state int

const (
	unknown state = iota // the last write of the item failed, and may take effect at any time
	present
	absent
)

// ledger is the only writer of a key, and records which of its writes were acknowledged.
type ledger struct {
	kind
	key   string
	items []state
}

func newLedger(k kind, name string) *ledger {
	return &ledger{kind: k, key: "{" + k.name + ":" + name + "}"}
}

// write adds count items. After every fourth item it removes an earlier item.
func (l *ledger) write(ctx context.Context, c *redis.Client, send sender, count int) error {
	var commands []command
	after := map[int]state{}
	for range count {
		n := len(l.items)
		l.items = append(l.items, unknown)
		commands, after[n] = append(commands, l.add(l.key, n)...), present
		if old := n - 2; l.remove != nil && n%4 == 3 && (l.items[old] == present || after[old] == present) {
			l.items[old] = unknown
			commands, after[old] = append(commands, l.remove(l.key, old)), absent
		}
	}
	if _, err := send(ctx, c, joinAppends(commands)); err != nil {
		return fmt.Errorf("write %s: %w", l.key, err)
	}
	for n, s := range after {
		l.items[n] = s
	}
	return nil
}

// joinAppends makes one command of a series of APPENDs to a key, because old builds copy the whole value for each APPEND.
func joinAppends(commands []command) []command {
	if commands[0][0] != "APPEND" {
		return commands
	}
	var value strings.Builder
	for _, c := range commands {
		value.WriteString(c[2].(string))
	}
	return []command{{"APPEND", commands[0][1], value.String()}}
}

// fill adds count items in transactions.
func (l *ledger) fill(ctx context.Context, c *redis.Client, count int) error {
	for ; count > 0; count -= 200 {
		if err := l.write(ctx, c, inMulti, min(count, 200)); err != nil {
			return err
		}
	}
	return nil
}

// verifyAll reads the key in every way.
func (l *ledger) verifyAll(ctx context.Context, c *redis.Client) (err error) {
	for _, read := range l.reads(l.key, len(l.items)) {
		err = errors.Join(err, l.verify(ctx, c, plainly, read))
	}
	return err
}

// verify compares the replies to a read with the ledger.
func (l *ledger) verify(ctx context.Context, c *redis.Client, send sender, read []command) error {
	var replies []any
	var err error
	scans := strings.HasSuffix(read[0][0].(string), "SCAN")
	if scans {
		replies, err = scan(ctx, c, send, read[0])
	} else {
		replies, err = send(ctx, c, read)
	}
	switch {
	case err != nil:
	case l.counter:
		err = l.compareCount(words(replies))
	default:
		err = l.compareItems(words(replies), l.repeats || scans || len(read) > 1)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", read[0][0], l.key, err)
	}
	return nil
}

func (l *ledger) compareCount(reply []string) error {
	acknowledged := 0
	for _, s := range l.items {
		if s == present {
			acknowledged++
		}
	}
	if got, err := strconv.Atoi(strings.Join(reply, " ")); err != nil || got < acknowledged || got > len(l.items) {
		return fmt.Errorf("%w: %q after %d increments, of which %d were acknowledged", errWrong, reply, len(l.items), acknowledged)
	}
	return nil
}

func (l *ledger) compareItems(reply []string, mayRepeat bool) error {
	seen := map[string]int{}
	for _, word := range reply {
		if strings.HasPrefix(word, itemPrefix) {
			seen[word]++
		}
	}
	for n, s := range l.items {
		switch times := seen[item(n)]; {
		case s == present && times == 0:
			return fmt.Errorf("%w: item %d of %d is lost", errWrong, n, len(l.items))
		case s == absent && times > 0:
			return fmt.Errorf("%w: deleted item %d of %d is back", errWrong, n, len(l.items))
		case times > 1 && !mayRepeat:
			return fmt.Errorf("%w: item %d of %d appears %d times", errWrong, n, len(l.items), times)
		}
		delete(seen, item(n))
	}
	if len(seen) > 0 {
		return fmt.Errorf("%w: %d items were never written", errWrong, len(seen))
	}
	return nil
}

// words flattens a reply and splits its strings at blanks.
func words(reply any) (all []string) {
	switch reply := reply.(type) {
	case string:
		return strings.Fields(reply)
	case []any:
		for _, r := range reply {
			all = append(all, words(r)...)
		}
	}
	return all
}

// scan follows the cursor of SCAN or one of its variants to the end.
func scan(ctx context.Context, c *redis.Client, send sender, start command) (found []any, err error) {
	for cursor := any("0"); ; {
		replies, err := send(ctx, c, []command{slices.Concat(start, command{cursor, "COUNT", 500})})
		if err != nil {
			return nil, err
		}
		page := replies[0].([]any)
		if cursor, found = page[0], append(found, page[1]); cursor == "0" {
			return found, nil
		}
	}
}

// sender runs commands and returns their replies.
type sender func(context.Context, *redis.Client, []command) ([]any, error)

func plainly(ctx context.Context, c *redis.Client, commands []command) ([]any, error) {
	return pipelined(ctx, c.Pipeline(), commands)
}

func inMulti(ctx context.Context, c *redis.Client, commands []command) ([]any, error) {
	return pipelined(ctx, c.TxPipeline(), commands)
}

func pipelined(ctx context.Context, p redis.Pipeliner, commands []command) (replies []any, err error) {
	var results []*redis.Cmd
	for _, args := range commands {
		results = append(results, p.Do(ctx, args...))
	}
	if _, err := p.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) {
		return nil, err
	}
	for _, r := range results {
		if err := r.Err(); err != nil && !errors.Is(err, redis.Nil) {
			return nil, err
		}
		replies = append(replies, r.Val())
	}
	return replies, nil
}

func inScript(ctx context.Context, c *redis.Client, commands []command) ([]any, error) {
	const script = `local replies = {}
		for i, args in ipairs(cjson.decode(ARGV[1])) do replies[i] = redis.call(unpack(args)) end
		return replies`
	encoded, err := json.Marshal(commands)
	if err != nil {
		return nil, err
	}
	return c.Eval(ctx, script, []string{commands[0][1].(string)}, encoded).Slice()
}

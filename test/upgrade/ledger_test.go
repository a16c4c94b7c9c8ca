//go:build blackbox

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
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
	Key   string
	Items []state
}

// records are all that the clients of a test know about their writes.
type records struct {
	Ledgers  []*ledger
	Accounts []*account
	Groups   []*keyGroup `json:",omitempty"`
}

func (r *records) verifyAll(ctx context.Context, c *redis.Client) (err error) {
	for _, l := range r.Ledgers {
		err = errors.Join(err, l.verifyAll(ctx, c))
	}
	for _, a := range r.Accounts {
		err = errors.Join(err, a.verify(ctx, c))
	}
	for _, g := range r.Groups {
		err = errors.Join(err, g.verify(ctx, c))
	}
	return err
}

// between returns new records that hold at any time between two versions of the same records.
func between(before, after records) (r records) {
	for i, l := range after.Ledgers {
		items := make([]state, len(l.Items))
		for n, s := range before.Ledgers[i].Items {
			if s == l.Items[n] {
				items[n] = s
			}
		}
		r.Ledgers = append(r.Ledgers, &ledger{kind: l.kind, Key: l.Key, Items: items})
	}
	for i, a := range after.Accounts {
		r.Accounts = append(r.Accounts, &account{Name: a.Name, Tried: a.Tried, Acknowledged: before.Accounts[i].Acknowledged})
	}
	for i, g := range after.Groups {
		r.Groups = append(r.Groups, &keyGroup{Name: g.Name, Tried: g.Tried, Acknowledged: before.Groups[i].Acknowledged, Failed: slices.Clone(g.Failed)})
	}
	return r
}

// fill adds count items to each ledger.
func (r *records) fill(ctx context.Context, c *redis.Client, count int) (err error) {
	for _, l := range r.Ledgers {
		err = errors.Join(err, l.fill(ctx, c, count))
	}
	return err
}

// account is the only writer of two keys, which are in different slots unless the name is a hash tag. Each transfer moves 1 from one key
// to the other.
type account struct {
	Name                string
	Tried, Acknowledged int
}

// newAccounts returns accounts of which every fourth has its keys in one slot.
func newAccounts(count int) (accounts []*account) {
	for i := range count {
		name := fmt.Sprint(i)
		if i%4 == 3 {
			name = "{" + name + "}"
		}
		accounts = append(accounts, &account{Name: name})
	}
	return accounts
}

func (a *account) transfer(ctx context.Context, c *redis.Client, send sender) error {
	a.Tried++
	_, err := send(ctx, c, []command{{"DECR", "from:" + a.Name}, {"INCR", "to:" + a.Name}})
	if err != nil {
		return fmt.Errorf("transfer in account %s: %w", a.Name, err)
	}
	a.Acknowledged++
	return nil
}

// verify checks that each transfer has happened whole or not at all, and at most once, and that no acknowledged transfer is lost.
func (a *account) verify(ctx context.Context, c *redis.Client) error {
	replies, err := inMulti(ctx, c, []command{{"INCRBY", "from:" + a.Name, 0}, {"INCRBY", "to:" + a.Name, 0}})
	if err != nil {
		return fmt.Errorf("read account %s: %w", a.Name, err)
	}
	if from, to := int(replies[0].(int64)), int(replies[1].(int64)); from != -to || to < a.Acknowledged || to > a.Tried {
		return fmt.Errorf("%w: the balances are %d and %d after %+v", errWrong, from, to, *a)
	}
	return nil
}

// keyGroup is the only writer of some strings in different slots. Each MSET gives all of them the next version, which begins at 1.
type keyGroup struct {
	Name                string
	Tried, Acknowledged int   // the latest such versions
	Failed              []int `json:",omitempty"` // these versions may take effect at any time
}

const groupKeys = 8

func newGroups(count int) (groups []*keyGroup) {
	for i := range count {
		groups = append(groups, &keyGroup{Name: fmt.Sprint("group:", i)})
	}
	return groups
}

func (g *keyGroup) keys() (keys []string) {
	for i := range groupKeys {
		keys = append(keys, fmt.Sprint(g.Name, ":", i))
	}
	return keys
}

func (g *keyGroup) overwrite(ctx context.Context, c *redis.Client) error {
	g.Tried++
	var pairs []any
	for _, key := range g.keys() {
		pairs = append(pairs, key, g.Tried)
	}
	if err := c.MSet(ctx, pairs...).Err(); err != nil {
		g.Failed = append(g.Failed, g.Tried)
		return fmt.Errorf("overwrite %s: %w", g.Name, err)
	}
	g.Acknowledged = g.Tried
	return nil
}

// verify checks that all keys have the same version, and that no acknowledged version is lost.
func (g *keyGroup) verify(ctx context.Context, c *redis.Client) error {
	values, err := c.MGet(ctx, g.keys()...).Result()
	if err != nil {
		return fmt.Errorf("read %s: %w", g.Name, err)
	}
	version, _ := strconv.Atoi(fmt.Sprint(values[0])) // a missing key has version 0
	torn := slices.ContainsFunc(values, func(v any) bool { return v != values[0] })
	current := version >= g.Acknowledged && version <= g.Tried
	if torn || !current && !slices.Contains(g.Failed, version) {
		return fmt.Errorf("%w: the versions are %v after %+v", errWrong, values, *g)
	}
	return nil
}

func newLedger(k kind, name string) *ledger {
	return &ledger{kind: k, Key: "{" + k.name + ":" + name + "}"}
}

// write adds count items. After every fourth item it removes an earlier item.
func (l *ledger) write(ctx context.Context, c *redis.Client, send sender, count int) error {
	var commands []command
	after := map[int]state{}
	for range count {
		n := len(l.Items)
		l.Items = append(l.Items, unknown)
		commands, after[n] = append(commands, l.add(l.Key, n)...), present
		if old := n - 2; l.remove != nil && n%4 == 3 && (l.Items[old] == present || after[old] == present) {
			l.Items[old] = unknown
			commands, after[old] = append(commands, l.remove(l.Key, old)), absent
		}
	}
	if _, err := send(ctx, c, joinAppends(commands)); err != nil {
		return fmt.Errorf("write %s: %w", l.Key, err)
	}
	for n, s := range after {
		l.Items[n] = s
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
	for _, read := range l.reads(l.Key, len(l.Items)) {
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
		return fmt.Errorf("%s %s: %w", read[0][0], l.Key, err)
	}
	return nil
}

func (l *ledger) compareCount(reply []string) error {
	acknowledged := 0
	for _, s := range l.Items {
		if s == present {
			acknowledged++
		}
	}
	if got, err := strconv.Atoi(strings.Join(reply, " ")); err != nil || got < acknowledged || got > len(l.Items) {
		return fmt.Errorf("%w: %q after %d increments, of which %d were acknowledged", errWrong, reply, len(l.Items), acknowledged)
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
	for n, s := range l.Items {
		switch times := seen[item(l.Key, n)]; {
		case s == present && times == 0:
			return fmt.Errorf("%w: item %d of %d is lost", errWrong, n, len(l.Items))
		case s == absent && times > 0:
			return fmt.Errorf("%w: deleted item %d of %d is back", errWrong, n, len(l.Items))
		case times > 1 && !mayRepeat:
			return fmt.Errorf("%w: item %d of %d appears %d times", errWrong, n, len(l.Items), times)
		}
		delete(seen, item(l.Key, n))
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
	case int64:
		return []string{fmt.Sprint(reply)}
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

// inTwoSlots is inMulti with a further write in another slot, so the commands need two-phase commit. Its reply comes last.
func inTwoSlots(ctx context.Context, c *redis.Client, commands []command) ([]any, error) {
	return inMulti(ctx, c, append(slices.Clip(commands), command{"INCR", fmt.Sprint("beside:", rand.N(100))}))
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

//go:build blackbox

package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/serial"
	"github.com/rondokv/rondo/test/stress"
)

const (
	// moveScript has the transfer's counter in ARGV[1], and then pairs of an account and an amount. It computes each balance itself, so an update can get lost
	// unless the script is isolated.
	moveScript = `for i = 2, #ARGV, 2 do redis.call('SET', ARGV[i], redis.call('GET', ARGV[i]) + ARGV[i + 1]) end
if ARGV[1] ~= '' then redis.call('INCR', ARGV[1]) end
`
	balancesScript = `local all = {} for i, key in ipairs(ARGV) do all[i] = redis.call('GET', key) end return all`
	mgetScript     = `return redis.call('MGET', unpack(ARGV))`
)

// bank is a workload of transfers at the default level. Its keys have no hash tags.
type bank struct {
	load  *stress.Load
	name  string
	named []string // the keys of the accounts, for a test that chooses them
	most  int      // accounts in a transfer
	// With counted, each transfer increments a key of its own, which shows how often the transfer took effect.
	counted bool

	mu sync.Mutex // guards Transfers
	serial.Bank
	counts []int // of the transfers, as of the last audit
}

func (b *bank) account(i int) string {
	if b.named != nil {
		return b.named[i]
	}
	return fmt.Sprintf("%s:account:%d", b.name, i)
}

func (b *bank) counter(id int) string { return fmt.Sprintf("%s:transfer:%d", b.name, id) }

func (b *bank) keys() (keys []string) {
	for i := range b.Accounts {
		keys = append(keys, b.account(i))
	}
	return keys
}

// open creates the accounts. It uses a transaction, so that a write that times out cannot cross a later transfer.
func (b *bank) open(w *stress.Worker) error {
	var sets [][]string
	for _, key := range b.keys() {
		sets = append(sets, []string{"SET", key, strconv.Itoa(serial.Opening), "NX"})
	}
	return transact(b.load, w, "audit", stress.Multi(sets...)...).err()
}

// audited opens the bank, and adds an audit and a write of all accounts to the load's audits.
func (b *bank) audited(s *scene) *bank {
	harness.Must(s.t, s.load.Insist("", b.open))
	s.load.OnAudit(func() {
		harness.Must(s.t, s.load.Insist("", b.audit))
		harness.Must(s.t, s.load.Insist("", b.touch))
	})
	keep(s, b.name, func() []serial.Transfer { return b.Transfers })
	return b
}

// transfer moves random amounts between random accounts, and records the outcome.
func (b *bank) transfer(w *stress.Worker, form string) serial.Transfer {
	t := serial.Transfer{Node: w.Node.Number, Form: form, Accounts: slices.Clone(w.Rand.Perm(b.Accounts)[:2+w.Rand.IntN(b.most-1)]), Amounts: []int{0}}
	for range t.Accounts[1:] {
		amount := 1 + w.Rand.IntN(1e6) // so that no two sets of amounts are likely to have the same sum
		t.Amounts = append(t.Amounts, amount)
		t.Amounts[0] -= amount
	}
	b.mu.Lock()
	id := len(b.Transfers)
	b.Transfers = append(b.Transfers, t)
	b.mu.Unlock()
	r := b.send(w, t, id)
	t.Call, t.Return, t.Fate, t.Reply = r.call, r.ret, r.fate, r.reply
	b.mu.Lock()
	defer b.mu.Unlock()
	b.Transfers[id] = t
	return t
}

func (b *bank) send(w *stress.Worker, t serial.Transfer, id int) result {
	var keys []string
	var commands [][]string
	args := []string{""}
	for i, account := range t.Accounts {
		key, amount := b.account(account), t.Amounts[i]
		keys, args = append(keys, key), append(args, key, strconv.Itoa(amount))
		if amount < 0 {
			commands = append(commands, []string{"DECRBY", key, strconv.Itoa(-amount)})
		} else {
			commands = append(commands, []string{"INCRBY", key, strconv.Itoa(amount)})
		}
	}
	kind := b.name + " transfer by " + t.Form
	if t.Form == byWatch {
		r := b.watch(w, kind, keys)
		if r.fate != linear.Done {
			w.HangUp() // which ends the WATCH
			r.fate = linear.Refused
			return r
		}
		for i, key := range keys {
			commands[i] = []string{"SET", key, strconv.Itoa(r.values[i].n + t.Amounts[i])}
		}
	}
	if b.counted {
		args[0] = b.counter(id)
		keys, commands = append(keys, args[0]), append(commands, []string{"INCR", args[0]})
	}
	switch t.Form {
	case byMulti, byWatch:
		return transact(b.load, w, kind, stress.Multi(commands...)...)
	case byRunaway:
		return transact(b.load, w, kind, eval(t.Form, moveScript+"while true do end", keys, args))
	}
	return transact(b.load, w, kind, eval(t.Form, moveScript+"return 0", keys, args))
}

// watch watches keys, and then reads them.
func (b *bank) watch(w *stress.Worker, kind string, keys []string) result {
	if r := transact(b.load, w, kind+", preparing", append([]string{"WATCH"}, keys...)); r.fate != linear.Done {
		return r
	}
	return transact(b.load, w, kind+", preparing", append([]string{"MGET"}, keys...))
}

// read reads all balances, and checks their total. It reports whether the read succeeded.
func (b *bank) read(w *stress.Worker, form string) bool {
	keys := b.keys()
	var commands [][]string
	switch form {
	case byMulti:
		commands = gets(keys)
	case byCommand:
		commands = [][]string{append([]string{"AT", "LINEAR", "MGET"}, keys...)}
	case byDeclared:
		commands = [][]string{eval(form, balancesScript, keys, keys)}
	case byUndeclared:
		// Each call that finds new keys takes a round trip, so only a small bank is read key by key.
		script := mgetScript
		if len(keys) <= 10 {
			script = balancesScript
		}
		commands = [][]string{eval(form, script, keys, keys)}
	}
	r := transact(b.load, w, b.name+" read by "+form, commands...)
	if r.fate != linear.Done {
		return false
	}
	balances := integers(r.values)
	if err := b.CheckTotal(balances); err != nil {
		const text = "%s, read by %s at node %d from %v: %w; it begins with %v"
		w.Report(bankWorkload, fmt.Errorf(text, b.name, form, w.Node.Number, r.call, err, balances[:min(10, len(balances))]))
	}
	return true
}

// gets is a MULTI that reads keys.
func gets(keys []string) [][]string {
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, []string{"GET", key})
	}
	return stress.Multi(commands...)
}

// audit checks the balances against the transfers, and reports a violation. It returns an error if a read failed.
// It reads the counters of the transfers that are not in b.counts yet. REQUIRES: the clients have stopped.
func (b *bank) audit(w *stress.Worker) error {
	for len(b.counts) < len(b.Transfers) {
		command := []string{"MGET"}
		for id := len(b.counts); id < len(b.Transfers) && len(command) <= 200; id++ {
			command = append(command, b.counter(id))
		}
		r := transact(b.load, w, "audit", command)
		if r.fate != linear.Done {
			return r.err()
		}
		b.counts = append(b.counts, integers(r.values)...)
	}
	// An unknown transfer may take effect at any time, so its counter is read in one transaction with the balances.
	keys := b.keys()
	var unknown []int
	for id, t := range b.Transfers {
		if t.Fate == linear.Unknown && b.counts[id] == 0 {
			unknown, keys = append(unknown, id), append(keys, b.counter(id))
		}
	}
	r := transact(b.load, w, "audit", gets(keys)...)
	if r.fate != linear.Done {
		return r.err()
	}
	for i, id := range unknown {
		b.counts[id] = r.values[b.Accounts+i].n
	}
	if err := b.Audit(integers(r.values[:b.Accounts]), b.counts); err != nil {
		w.Report(bankWorkload, fmt.Errorf("%s: %w", b.name, err))
	}
	return nil
}

// touch writes every account without changing its balance. It fails while an account is locked.
func (b *bank) touch(w *stress.Worker) error {
	var commands [][]string
	for _, key := range b.keys() {
		commands = append(commands, []string{"INCR", key}, []string{"DECR", key})
	}
	return transact(b.load, w, "audit", stress.Multi(commands...)...).err()
}

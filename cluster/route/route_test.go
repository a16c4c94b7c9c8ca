package route

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
)

func TestChoose(t *testing.T) {
	three := Cluster{Replicas: 3}
	columns := [...]struct {
		level   quorum.Level
		cluster Cluster
	}{
		{quorum.Linear, Cluster{Standalone: true, Replicas: 1, MultiBySlot: true}},
		{quorum.One, three},
		{quorum.Quorum, three},
		{quorum.Quorum, Cluster{Replicas: 3, MultiBySlot: true}},
		{quorum.Linear, Cluster{Replicas: 3, MultiBySlot: true}},
	}
	type paths [len(columns)]Path
	var (
		plain       = paths{Local, Quorum, Quorum, Quorum, Register}
		transaction = paths{Local, Quorum, Register, Register, Register}
		step        = paths{Local, Register, Register, Register, Register}
		flush       = paths{Local, Quorum, Quorum, Quorum, Quorum}
		indivisible = paths{Joint, TwoPhase, TwoPhase, TwoPhase, TwoPhase}
		divisible   = paths{Joint, BySlot, TwoPhase, BySlot, TwoPhase}
	)
	for _, row := range []struct {
		name string
		op   Operation
		want paths
	}{
		{"GET", Operation{}, plain},
		{"SET", Operation{Write: true}, plain},
		{"INCR", Operation{Write: true, Dependent: true}, transaction},
		{"GET in a one-slot database", Operation{OneSlotDB: true}, plain},
		{"SET in a one-slot database", Operation{Write: true, OneSlotDB: true}, transaction},
		{"EVAL_RO or WATCH in one slot", Operation{Compound: true}, plain},
		{"EVAL or MULTI in one slot", Operation{Write: true, Compound: true}, transaction},
		{"MSET in one slot", Operation{Write: true, Compound: true, Divisible: true}, transaction},
		{"a step of two-phase commit", Operation{InTransaction: true}, step},
		{"FLUSHDB", Operation{Write: true, Flush: true}, flush},
		{"FLUSHDB that a peer sends to the register", Operation{Write: true, Flush: true, InTransaction: true}, flush},
		{"WATCH", Operation{SeveralSlots: true}, indivisible},
		{"EVAL or RENAME", Operation{Write: true, Compound: true, SeveralSlots: true}, indivisible},
		{"MULTI", Operation{Write: true, Compound: true, SeveralSlots: true, Divisible: true}, divisible},
		{"XREAD", Operation{SeveralSlots: true, Divisible: true}, divisible},
		{"MGET", Operation{SeveralSlots: true, Divisible: true}, divisible},
		{"MSET", Operation{Write: true, Compound: true, SeveralSlots: true, Divisible: true}, divisible},
	} {
		for i, c := range columns {
			row.op.Level.Level = c.level
			atomic := !c.cluster.Standalone && row.want == transaction
			if got := Choose(row.op, c.cluster); got.Path != row.want[i] || got.Atomic != atomic {
				t.Errorf("%s at %v in %+v: got %+v, want %v and Atomic %v", row.name, c.level, c.cluster, got, row.want[i], atomic)
			}
		}
	}
}

func TestRegisterNeedsAMajority(t *testing.T) {
	for _, c := range []struct {
		level    quorum.Choice
		replicas int
		want     Path
	}{
		{quorum.Choice{Level: quorum.One}, 1, Register},
		{quorum.Choice{Level: quorum.Two}, 3, Register},
		{quorum.Choice{Level: quorum.Two}, 4, Quorum},
		{quorum.Choice{Level: quorum.All}, 5, Register},
		{quorum.Choice{Level: quorum.EachQuorum}, 6, Register},
		{quorum.Choice{Level: quorum.LocalQuorum}, 3, Quorum},
		{quorum.Choice{Level: quorum.Quorum, Sloppy: true}, 3, Quorum},
	} {
		got := Choose(Operation{Write: true, Compound: true, Level: c.level}, Cluster{Replicas: c.replicas})
		if got.Path != c.want {
			t.Errorf("%v of %d replicas: got %v, want %v", c.level, c.replicas, got.Path, c.want)
		}
	}
}

func TestRouteFitsOnlyItsCluster(t *testing.T) {
	clusters := []Cluster{{Standalone: true, Replicas: 1}, {Replicas: 1}, {Replicas: 3}}
	for _, chosenFor := range clusters {
		for _, op := range []Operation{{}, {InTransaction: true}, {SeveralSlots: true}} {
			r := Choose(op, chosenFor)
			for _, c := range clusters {
				if want := c == chosenFor && !op.SeveralSlots; r.Fits(c) != want {
					t.Errorf("%+v, chosen for %+v: Fits(%+v) is %v", r, chosenFor, c, !want)
				}
			}
		}
		if (Route{}).Fits(chosenFor) {
			t.Errorf("the zero route fits %+v", chosenFor)
		}
	}
}

func TestChangesOfPath(t *testing.T) {
	changes := map[Reason]map[Path]Path{
		Locked:         {Quorum: Register},
		ReplicasDiffer: {Quorum: Register},
		Unlocked:       {Register: Quorum},
		NoMajority:     {Register: Quorum},
		LevelRaised:    {Quorum: Unchosen},
		FurtherSlot:    {Local: Joint, Quorum: TwoPhase, Register: TwoPhase},
		HotKeys:        {TwoPhase: AtHome},
		Declined:       {AtHome: TwoPhase},
		RingChanged:    {Local: Unchosen, Quorum: Unchosen, Joint: TwoPhase, TwoPhase: Joint},
	}
	for why := range RingChanged + 1 {
		for from := range BySlot + 1 {
			want, changed := changes[why][from]
			if !changed {
				want = from
			}
			if got := from.After(why); got != want {
				t.Errorf("%v after reason %d: got %v, want %v", from, why, got, want)
			}
		}
	}
}

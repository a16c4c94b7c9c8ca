package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/backup/schedule"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// Policy says which finished backups a prune deletes. With both Keep and OlderThan, a backup is deleted only if both allow it.
// They apply to one cluster, which Owner or Cluster must name if the repository has several.
type Policy struct {
	Keep      int           // how many of the newest backups of each ring stay, not counting Backup.Extra; 0: not set
	OlderThan time.Duration // by schedule.Ages; 0: not set. A backup also stays if a restore to a time within this age needs it
	Names     []string      // as for Find; they are deleted whatever Keep and OlderThan say
	DryRun    bool          // change nothing

	// Owner, unless nil, limits the prune to the Line of this record. There it deletes only automatic backups, and backups whose names differ
	// from Owner.Name only in digits. Any other selected backup stays, but loses its range.
	Owner *Backup
	// Cluster, unless empty, limits the prune to one Line. It is a Backup.Line, or the id of any other node of that line.
	Cluster string
	// Caller is the cluster.name in the caller's settings, if any. A name chooses no cluster, but another name rules a cluster out.
	Caller string
	// CallerNode, unless 0, is the node in the data directory of the caller's settings. It rules out every Line that lacks this node.
	CallerNode object.NodeID
}

// selectsByRule reports whether the policy can delete a finished backup that it does not name.
func (p Policy) selectsByRule() bool { return p.Keep > 0 || p.OlderThan > 0 }

// Pruned is the result of a prune.
type Pruned struct {
	Deleted, Kept []Backup // oldest first
	Files         int      // that were deleted
	Bytes         int64
	Earliest      []Earliest // of each cluster that still has a range
}

// Earliest is the first time of a cluster that the kept backups can restore.
type Earliest struct {
	Backup Backup
	Time   time.Time
}

// ErrBusy is what errors.Is finds if another prune is running.
var ErrBusy = errors.New("another prune is running")

// Prune deletes the backups that a policy selects, the unfinished backups that are not running, and the files and segments that no other backup needs.
// Objects that the bucket retains are left to a later prune. That is an error only for a finished backup, after all other work is done.
func (r *Repository) Prune(ctx context.Context, p Policy) (Pruned, error) {
	var plan prunePlan
	var err error
	if p.DryRun {
		plan, err = r.planPrune(ctx, p, time.Now(), nil)
	} else {
		plan, err = r.pruneBackups(ctx, p)
	}
	if err != nil {
		return Pruned{}, err
	}
	// No present or future backup needs the rest. It can take hours, so it holds no marker, and no backup waits for it.
	if err := r.pruneSegments(ctx, &plan, p.DryRun); err != nil {
		return Pruned{}, err
	}
	if !p.DryRun {
		r.removeRetired(ctx, plan.markers)
		_, err = r.removeAll(ctx, plan.catalogs, nil)
		err = errors.Join(err, r.pruneReports(ctx))
	}
	return plan.Pruned, cmp.Or(err, plan.refusal)
}

// pruneBackups deletes records, manifests and files, while no other prune and no new upload runs.
func (r *Repository) pruneBackups(ctx context.Context, p Policy) (plan prunePlan, _ error) {
	ownID := newID()
	own, err := mark(ctx, r.pruneSeries(ownID))
	if err != nil {
		return plan, err
	}
	defer own.release(ctx)
	all, err := r.prunes(ctx)
	if err != nil {
		return plan, err
	}
	listed, ok := all[ownID]
	if !ok {
		return plan, fmt.Errorf("%s does not list a file that was just written, so a prune is not safe there", r.location)
	}
	now := listed.written
	for id, other := range all {
		if id != ownID && !other.retired && now.Sub(other.written) < lease {
			return plan, fmt.Errorf("%w in %s: try again when it ends, or 2 minutes after it was killed", ErrBusy, r.location)
		}
	}
	if plan, err = r.pruneRecords(ctx, p, now, own); err != nil {
		return plan, err
	}
	plan.markers = all
	if err := r.pruneFiles(ctx, &plan, own); err != nil {
		return plan, err
	}
	if slices.ContainsFunc(plan.Kept, func(b Backup) bool { return b.Running }) {
		return plan, nil // its uploads cannot be told from interrupted uploads
	}
	for _, dir := range []string{filesDir, segmentsDir} { // if a server reports no age, a node may have to repeat the upload of a segment
		if err := objectstore.Retry(ctx, func() error { return r.store.Sweep(ctx, dir+"/", now.Add(-lease)) }); err != nil {
			return plan, r.failed("delete interrupted uploads in", dir, err)
		}
	}
	return plan, nil
}

// pruneRecords deletes the records of the backups that a policy selects, and returns the plan for all other keys. A backup whose record
// the bucket retains must keep its files and segments, so the rest is then planned again.
func (r *Repository) pruneRecords(ctx context.Context, p Policy, now time.Time, own *marker) (prunePlan, error) {
	plan, err := r.planPrune(ctx, p, now, nil)
	selected, spared := plan.Deleted, map[string]error{}
	for err == nil {
		var retained map[string]error
		if retained, err = r.changeRecords(ctx, &plan, own); err != nil || len(retained) == 0 {
			break
		}
		maps.Copy(spared, retained)
		plan, err = r.planPrune(ctx, Policy{Owner: p.Owner, Cluster: p.Cluster}, now, spared) // the other selected backups are unfinished now
	}
	plan.Deleted = nil
	for _, b := range selected {
		if refusal := spared[b.Ref()]; refusal == nil {
			plan.Deleted = append(plan.Deleted, b)
		} else if b.Finished && plan.refusal == nil {
			plan.refusal = fmt.Errorf("the backup %s cannot be deleted yet: %w. Keep backups for longer than the bucket retains them", b.Name, refusal)
		}
	}
	return plan, err
}

// changeRecords returns the bucket's refusal for each backup that it retains, by Backup.Ref.
func (r *Repository) changeRecords(ctx context.Context, plan *prunePlan, own *marker) (retained map[string]error, _ error) {
	var mu sync.Mutex
	retained = map[string]error{}
	err := each(ctx, slices.Concat(plan.Deleted, plan.rangeless), func(ctx context.Context, b Backup) error {
		err := own.whileHeld(ctx, func(ctx context.Context) error {
			if slices.ContainsFunc(plan.rangeless, func(kept Backup) bool { return kept.Ref() == b.Ref() }) {
				return r.writeRecord(ctx, b, finishedName)
			}
			return r.removeInOrder(ctx, []string{b.key(finishedName), b.key(begunName)})
		})
		if !errors.Is(err, objectstore.ErrRetained) {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		retained[b.Ref()] = err
		return nil
	})
	return retained, err
}

// pruneFiles deletes the manifests, then the files, and then the marks of the deleted files.
func (r *Repository) pruneFiles(ctx context.Context, plan *prunePlan, own *marker) error {
	if _, err := r.removeAll(ctx, plan.manifests, own); err != nil {
		return err
	}
	retained, err := r.removeAll(ctx, slices.Collect(maps.Keys(plan.files)), own)
	if err != nil {
		return err
	}
	for key := range retained {
		plan.Files, plan.Bytes = plan.Files-1, plan.Bytes-plan.files[key]
	}
	marks := slices.DeleteFunc(plan.marks, func(key string) bool { return retained[fileKey(path.Base(key))] })
	_, err = r.removeAll(ctx, marks, own)
	return err
}

// prunePlan is the work of a prune.
type prunePlan struct {
	Pruned
	manifests []string         // all keys of Deleted, except the records
	files     map[string]int64 // sizes, by key
	marks     []string         // keys
	rangeless []Backup         // see endRange
	catalogs  []string         // keys
	segments  []*unusedSegments
	markers   map[string]pruneMarker // of all prunes

	refusal error // the bucket retains a finished backup that the policy has selected
}

// planPrune keeps the backups whose refs are in spared, whatever the policy says.
func (r *Repository) planPrune(ctx context.Context, p Policy, now time.Time, spared map[string]error) (plan prunePlan, err error) {
	all, err := r.scan(ctx, now)
	if err != nil {
		return plan, err
	}
	within, err := r.scopeOf(p, backupsOf(all))
	if err != nil {
		return plan, err
	}
	marked, err := r.marks(ctx)
	if err == nil {
		err = r.noteDamage(ctx, all, marked)
	}
	if err != nil {
		return plan, err
	}
	archives, _, err := r.archives(ctx, backupsOf(all))
	if err != nil {
		return plan, err
	}
	ages := agesOf(all, now)
	doomed, reaching := p.selects(all, ages), p.reaching(archives, ages)
	named := map[*stored]bool{}
	candidates := slices.DeleteFunc(slices.Clone(all), func(s *stored) bool { return p.Cluster != "" && !within.has(s.Backup) })
	for _, name := range p.Names {
		s, err := r.find(candidates, name, nil)
		if err != nil {
			return plan, err
		}
		if s.busy {
			return plan, fmt.Errorf("the backup %s is running: it can be deleted when it ends, or 2 minutes after its node has died", s.Name)
		}
		named[s] = true
	}
	used := map[string]bool{}
	for _, s := range all {
		// Only a prune deletes this record, and no other prune is running.
		if key := s.key(finishedName); !s.Finished && s.Damage == "" && s.lists(key) && !named[s] {
			return plan, fmt.Errorf("nothing was deleted, because %s lists %s but does not return it: run the prune again. Name %s to delete that backup",
				r.location, key, s.Ref())
		}
		selected := doomed[s] && !reaching[s.Ref()] && spared[s.Ref()] == nil || named[s]
		if selected && within.deletes(s.Backup) {
			plan.addBackup(s)
			continue
		}
		if selected && within.has(s.Backup) {
			plan.endRange(s)
		}
		plan.Kept = append(plan.Kept, s.Backup)
		if err := r.addUsed(ctx, s, used); errors.Is(err, ErrDamaged) {
			return plan, fmt.Errorf("nothing was deleted, because the files of a backup are unknown: %w. Name %s to delete that backup", err, s.Ref())
		} else if err != nil {
			return plan, err
		}
	}
	for _, a := range archives {
		plan.addEarliest(a)
		if !within.hasArchive(a) {
			maps.Copy(used, marked) // some may be of its segments
			continue
		}
		if err := errors.Join(r.addUnusedSegments(ctx, &plan, a, now), r.addOldCatalogs(ctx, &plan, a, now)); err != nil {
			return plan, err
		}
		if err := r.addUsedMarks(ctx, &plan, a.Ring, marked, used); err != nil {
			return plan, err
		}
	}
	return plan, r.addUnused(ctx, &plan, used, marked)
}

// agesOf returns the schedule.Ages of the backups of each line, by Backup.Ref. all is sorted, oldest first.
func agesOf(all []*stored, now time.Time) map[string]time.Duration {
	refs, made := map[string][]string{}, map[string][]time.Time{}
	for _, s := range all {
		refs[s.Line] = append(refs[s.Line], s.Ref())
		made[s.Line] = append(made[s.Line], s.Began)
	}
	ages := map[string]time.Duration{}
	for line := range made {
		for i, age := range schedule.Ages(made[line], now) {
			ages[refs[line][i]] = age
		}
	}
	return ages
}

// reaching returns the refs of the backups that the times within OlderThan need: of each cluster, back to the newest backup before that age.
func (p Policy) reaching(archives []*Archive, ages map[string]time.Duration) map[string]bool {
	refs := map[string]bool{}
	for i := 0; i < len(archives) && p.OlderThan > 0; i++ {
		a := archives[i]
		for _, b := range slices.Backward(a.Bases) {
			start := b.Began.Add(ages[b.Ref()] - p.OlderThan)     // of the window, by the clock that has made the backup
			late := a.Live && slices.Contains(a.growing, b.Taken) // its nodes may still report these times
			if b.end.Time().Before(start) && !late {
				continue
			}
			if refs[b.Ref()] = true; TimeOf(b.Taken.To).Before(start) {
				break
			}
		}
	}
	return refs
}

func (plan *prunePlan) addEarliest(a *Archive) {
	for _, b := range a.Bases {
		if len(b.Ranges) > 0 && slices.ContainsFunc(plan.Kept, func(kept Backup) bool { return kept.Ref() == b.Ref() && kept.Taken == b.Taken }) {
			plan.Earliest = append(plan.Earliest, Earliest{b.Backup, TimeOf(b.Ranges[0].From)})
			return
		}
	}
}

// selects returns the backups that the policy deletes, apart from its names. all is sorted, oldest first.
func (p Policy) selects(all []*stored, ages map[string]time.Duration) map[*stored]bool {
	doomed := map[*stored]bool{}
	newer, hasAny, hasWhole := map[string]int{}, map[string]bool{}, map[string]bool{} // by cluster
	for _, s := range slices.Backward(all) {
		if !s.Finished {
			doomed[s] = !s.Running && s.Damage == "" // a damaged record may be that of a finished backup
			continue
		}
		cluster := s.Line + " " + s.Ring
		// The last backup stays, and so does the last backup that has all members and no known damage.
		whole := len(s.Missing) == 0 && s.Damage == ""
		protected := !hasAny[cluster] || whole && !hasWhole[cluster]
		expired := newer[cluster] >= p.Keep && (p.OlderThan == 0 || ages[s.Ref()] > p.OlderThan)
		stays := protected || s.busy
		doomed[s] = p.selectsByRule() && expired && !stays
		if !s.Extra {
			newer[cluster]++
		}
		hasAny[cluster], hasWhole[cluster] = true, hasWhole[cluster] || whole
	}
	return doomed
}

func (plan *prunePlan) addBackup(s *stored) {
	plan.Deleted = append(plan.Deleted, s.Backup)
	for _, e := range s.entries {
		if name := path.Base(e.Key); name != finishedName && name != begunName {
			plan.manifests = append(plan.manifests, e.Key)
		}
	}
}

// addUsed adds the stored names of the files that a backup has, or plans to have.
func (r *Repository) addUsed(ctx context.Context, s *stored, used map[string]bool) error {
	for _, node := range s.nodes() {
		// The order matters: a member writes its manifest, and then deletes its plan.
		x, err := r.readIndex(ctx, s.Backup, node, planSuffix)
		if errors.Is(err, objectstore.ErrAbsent) || errors.Is(err, ErrDamaged) && s.Finished {
			x, err = r.readIndex(ctx, s.Backup, node, manifestSuffix)
		}
		written := s.lists(s.nodeKey(node, planSuffix)) || s.lists(s.nodeKey(node, manifestSuffix))
		switch {
		case errors.Is(err, objectstore.ErrAbsent) && (s.Finished || written):
			return &damageError{s.nodeKey(node, manifestSuffix), isMissing}
		case errors.Is(err, objectstore.ErrAbsent):
			continue // the member will wait for this prune
		case err != nil:
			return err
		}
		for _, name := range x.Files {
			used[name] = true
		}
	}
	return nil
}

// nodes returns the members of a backup. Without a readable record, they are the nodes that have a key.
func (s *stored) nodes() (all []object.NodeID) {
	for _, m := range s.Members {
		all = append(all, m.Node)
	}
	for i := 0; len(s.Members) == 0 && i < len(s.entries); i++ {
		name, _, _ := strings.Cut(path.Base(s.entries[i].Key), ".")
		if id, err := strconv.ParseUint(name, 16, 64); err == nil {
			all = append(all, object.NodeID(id))
		}
	}
	return all
}

// addUnused adds the files that are not used, and their marks.
func (r *Repository) addUnused(ctx context.Context, plan *prunePlan, used, marked map[string]bool) error {
	sizes, err := r.files(ctx)
	if err != nil {
		return err
	}
	plan.files = map[string]int64{}
	for sum, size := range sizes {
		if !used[sum] {
			plan.files[fileKey(sum)] = size
			plan.Files, plan.Bytes = plan.Files+1, plan.Bytes+size
		}
	}
	for sum := range marked {
		if !used[sum] {
			plan.marks = append(plan.marks, damagedDir+"/"+sum)
		}
	}
	return nil
}

package tier

// Status has the figures of a tier. The counts begin at Open.
type Status struct {
	Location string
	// LocalBytes counts whole tables, stubs and the full size of the cache.
	LocalLimit, LocalBytes    int64
	RemoteBytes, RemoteTables int64
	StubBytes                 int64
	// Reads of a block within two seconds are one hit. Scans are no misses.
	CacheBytes, CacheHits, CacheMisses int64
	// An upload in parts is one put, and a listing of several pages is one list.
	Gets, Puts, Lists, Deletes, Failures int64
	ReadBytes, WrittenBytes              int64
	// Released says that a recall has ended, and that nothing is left in the tier.
	Recalling, Released bool
	// Problem says why uploads, the recall or deletions are stuck while there is no Outage.
	Outage, Problem error
}

// Fetches returns Status.CacheMisses, and is cheap.
func (t *Tier) Fetches() int64 { return t.reader.misses.Load() }

// Awaited reports whether a read of remote rows is under way.
func (t *Tier) Awaited() bool { return t.fs.awaited.Load() > 0 }

// Status sends no request.
func (t *Tier) Status() Status {
	c, claimed := t.client, t.claim.state.Load()
	s := Status{
		Location: t.location, LocalLimit: t.progress.limit.Load(), LocalBytes: t.progress.localBytes.Load(),
		CacheBytes: t.reader.cache.size(), CacheHits: t.reader.cache.hits.Load(), CacheMisses: t.reader.misses.Load(),
		Gets: c.gets.Load(), Puts: c.puts.Load(), Lists: c.lists.Load(), Deletes: c.deletes.Load(), Failures: c.failures.Load(),
		ReadBytes: c.readBytes.Load(), WrittenBytes: c.writtenBytes.Load(),
		Recalling: claimed.recalling, Released: claimed.released, Outage: t.Outage(),
	}
	if problem := t.progress.problem.Load(); problem != nil && s.Outage == nil {
		s.Problem = *problem
	}
	s.RemoteTables, s.RemoteBytes, s.StubBytes = t.fs.stubTotals()
	return s
}

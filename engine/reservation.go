package engine

import "fmt"

// largeWrite is the size from which a write needs a reservation. The gauge's own count of it would end with the next check of the file system.
const largeWrite = recheckBytes

// reservation is disk space that other writes and compactions leave to a large write, until that write is in files.
type reservation struct {
	gauge *diskGauge
	rows  int64
	logs  int64 // for the logs, which keep a copy of the latest rows
}

// reserve admits a large write. The caller must release the reservation. A write that does not fit leaves the store open to smaller writes.
func (s *Store) reserve(size int, freeing bool) (reservation, error) {
	if err := s.admit(0, freeing); err != nil {
		return reservation{}, err
	}
	d := s.disk
	r := reservation{gauge: d, rows: int64(size), logs: min(int64(size), 2*WriteMemory(s.opts.MemTableBytes))}
	needed := r.rows + r.logs
	d.check()
	free := d.left() - d.held.Add(needed)
	if floor := d.floors().of(freeing); d.reserve.Load() >= 0 && free < floor {
		d.held.Add(-needed)
		s.stats.refused.Add(1)
		err := fmt.Errorf("%w: it needs %d MiB at %s, and %d MiB are kept in reserve", ErrWriteTooLarge, needed>>20, d.dir, floor>>20)
		s.complain(err.Error())
		return reservation{}, err
	}
	return r, nil
}

// use counts a part of the write as written.
func (r *reservation) use(size int) {
	d, rows, logs := r.gauge, min(r.rows, int64(size)), min(r.logs, int64(size))
	if rows == 0 {
		return
	}
	d.spend(rows)
	d.held.Add(-rows - logs)
	r.rows, r.logs = r.rows-rows, r.logs-logs
	if d.full.Load() {
		d.throttle.Add(rows, d.reserve.Load())
	}
}

// release ends the reservation. The file system knows by then what the write has taken.
func (r *reservation) release() {
	r.gauge.check()
	r.gauge.held.Add(-r.rows - r.logs)
	r.rows, r.logs = 0, 0
}

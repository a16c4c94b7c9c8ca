package core

type job struct {
	due int
	err error
}

type wrapper struct{ *job }

type bill struct{ due int }

func (j *job) postpone() { j.due++ }

func meddle(w wrapper, b *bill, err error) *int {
	b.due, w.err = 1, err
	w.due, w.err = 1, nil
	return &w.job.due
}

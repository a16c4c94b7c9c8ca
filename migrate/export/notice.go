package export

import (
	"bufio"
	"cmp"
	"errors"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/resp/rdb"
)

// WithNotices returns a function that runs write, and reads the file on its way to out. notice gets the file's sentence about each
// key that it lacks wholly or in part, on another goroutine. The list can be long, so the summary cannot have it.
func WithNotices(write func(out io.Writer) error, notice func(text string)) func(out io.Writer) error {
	return func(out io.Writer) error {
		copied, copying := io.Pipe()
		var reader errgroup.Group
		reader.Go(func() error {
			err := readNotices(copied, notice)
			copied.CloseWithError(err)
			return err
		})
		err := write(io.MultiWriter(out, copying))
		copying.CloseWithError(err)
		return cmp.Or(err, reader.Wait())
	}
}

func readNotices(in io.Reader, notice func(text string)) error {
	for file := rdb.NewFile(bufio.NewReader(in)); ; {
		r, err := file.Next()
		switch {
		case errors.Is(err, io.EOF):
			_, err = io.Copy(io.Discard, in)
			return err
		case err != nil:
			return err
		case r.Kind == rdb.KindNotice:
			notice(r.Notice)
		}
	}
}

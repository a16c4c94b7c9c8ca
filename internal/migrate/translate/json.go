package translate

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/internal/datatype/jsonvalue"
	"github.com/rondokv/rondo/resp"
)

func setsDocument(c *resp.Command) bool { return c.Name == "json.set" }

// withoutDocumentOptions rewrites a JSON.SET. It drops a FORMAT that means JSON text. It applies FPHA to the value, with all digits, so
// that the numbers equal those of a snapshot.
func withoutDocumentOptions(args [][]byte) (out [][]byte, lost string, err error) {
	out = slices.Clone(args[:4])
	for i := 4; i < len(args); i++ {
		switch hasValue := i+1 < len(args); {
		case hasValue && isAny(args[i], "format") && isAny(args[i+1], "json", "string"):
			i++
		case hasValue && isAny(args[i], "fpha"):
			i++
			out[3], err = rounded(args[3], jsonvalue.PrecisionOf(string(args[i])))
			if err != nil {
				return nil, "", err
			}
		default:
			out = append(out, args[i])
		}
	}
	return out, "", nil
}

func rounded(text []byte, p *jsonvalue.Precision) ([]byte, error) {
	if p == nil {
		return nil, errArguments
	}
	v, err := jsonvalue.Parse(text)
	if err == nil {
		err = p.Round(&v)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errArguments, err)
	}
	return v.Append(nil), nil
}

package jsonpath

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/jsonvalue"
)

const sample = `{"n":[0,1,2,3,4],"o":{"id":7,"a-b":1,"x y":2,"it's":3},"max":5,"re":"^p","id":0,
	"p":[{"id":1,"v":5.0,"s":"pen"},{"id":2,"v":9,"s":"Ink 2","t":[1]},{"id":3,"v":null}]}`

func selections() [][2]string {
	return [][2]string{
		{`$.o.id`, `7`}, {`.o.id`, `7`}, {`o.id`, `7`}, {`["o"].['id']`, `7`}, {`$.o.a-b`, `1`}, {`$.o["x y", 'it\'s']`, `2 3`},
		{`$.o.*`, `7 1 2 3`}, {`$.none.id`, ``}, {`$.max.id`, ``}, {`$..id`, `0 7 1 2 3`}, {`$.p..t[*]`, `1`},
		{`$.n[-1]`, `4`}, {`$.n[5]`, ``}, {`$.n[-6]`, ``}, {`$.o[0]`, ``}, {`$.n[3,0,3]`, `3 0 3`},
		{`$.n[1:3]`, `1 2`}, {`$.n[-2:]`, `3 4`}, {`$.n[::2]`, `0 2 4`}, {`$.n[3:1]`, ``}, {`$.n[1::9223372036854775807]`, `1`},
		{`$.n[?(@>=3)]`, `3 4`}, {`$.o[?@<2]`, `1`}, {`$.p[?(@.v==5)].id`, `1`}, {`$.p[?(@.v<=$.max)].id`, `1`},
		{`$.p[?(@.v==null)].id`, `3`}, {`$.p[?(@.s!="pen")].id`, `2 3`}, {`$.p[?(@.s>'a')].id`, `1`}, {`$.p[?(@.s>1)].id`, ``},
		{`$.p[?(@.t)].id`, `2`}, {`$.p[?(!@.t)].id`, `1 3`}, {`$.p[?(@.t[?(@==1)])].id`, `2`}, {`$.p[?(@.t==$.p[1].t)].id`, `2`},
		{`$.n[?(@==0 || @>2 && @>3)]`, `0 4`}, {`$.n[?((@==0 || @>2) && @>3)]`, `4`},
		{`$.p[?(@.s =~ "(?i)ink \d")].id`, `2`}, {`$.p[?(@.s =~ $.re)].id`, `1`}, {`$.p[?(@.v =~ "9")].id`, ``},
	}
}

func TestComparisonOfSeveralValues(t *testing.T) {
	root := document(t, `{"want":["red","x"],"re":["^x","^b"],"p":[{"id":1,"t":["keep","red"],"n":[1,9]},{"id":2,"t":["keep"],"n":[4,5]},
		{"id":3,"t":["red","blue"],"n":[3,3]},{"id":4,"t":[]}]}`)
	for filter, want := range map[string]string{
		`@.t[*]=="keep"`: `1 2`, `@.t[*]!="keep"`: `3 4`, `"red"==@.t[*]`: `1 3`, `@.n[*]>8`: `1`, `@.n[*]<=3`: `1 3`, `@..*==5`: `2`,
		`@.n[*]>@.n[*]`: `1 2`, `@.t[*]==$.want[*]`: `1 3`, `$.want[*]!=@.t[*]`: `2 4`, `@.t[*]=~"^r"`: `1 3`, `@.t[*]=~$.re[*]`: `3`,
		`@.none==@.none`: ``, `@.id!=$.none`: `1 2 3 4`,
	} {
		if got, err := selected(mustParse(t, "$.p[?("+filter+")].id"), root); got != want || err != nil {
			t.Errorf("%s selects %q (%v), want %q", filter, got, err, want)
		}
	}
}

func TestEscapes(t *testing.T) {
	root := document(t, `{"café":1,"😀":2,"a\n\t/":3,"\\u00e9":4,"\"'":5,"s":["é","a b","ab"]}`)
	for text, want := range map[string]string{
		`$["caf\u00e9"]`: `1`, `['caf\u00E9']`: `1`, `$["\ud83d\ude00"]`: `2`, `$["a\n\t\/"]`: `3`, `$["\\u00e9"]`: `4`, `$["\"\'",'"\'']`: `5 5`,
		`$.s[?(@=="\u00e9")]`: `"é"`, `$.s[?(@=~"a\b")]`: `"a b"`, `$.s[?(@=~"a\\sb")]`: `"a b"`,
	} {
		if got, err := selected(mustParse(t, text), root); got != want || err != nil {
			t.Errorf("%s selects %q (%v), want %q", text, got, err, want)
		}
	}
}

func document(t testing.TB, text string) *jsonvalue.Value {
	t.Helper()
	v, err := jsonvalue.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return &v
}

func mustParse(t *testing.T, text string) Path {
	t.Helper()
	p, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return p
}

func selected(p Path, root *jsonvalue.Value) (string, error) {
	matches, err := new(Evaluator).Select(p, root)
	var texts []string
	for _, m := range matches {
		texts = append(texts, m.Value.String())
	}
	return strings.Join(texts, " "), err
}

func TestSelect(t *testing.T) {
	root := document(t, sample)
	for _, c := range selections() {
		if got, err := selected(mustParse(t, c[0]), root); got != c[1] || err != nil {
			t.Errorf("%s selects %q (%v), want %q", c[0], got, err, c[1])
		}
	}
}

func TestPrefix(t *testing.T) {
	for text, want := range map[string][]string{
		`$`: nil, `a["b"]`: {"a", "b"}, `$.a[0].b`: {"a"}, `$.a..b`: {"a"}, `$.a[?(@.b)]`: {"a"}, `$.a[?(@==$.b)]`: nil, `$ref`: {"$ref"},
	} {
		if got := mustParse(t, text).Prefix(); !slices.Equal(got, want) {
			t.Errorf("%s has the prefix %q, want %q", text, got, want)
		}
	}
}

func TestErrorsHaveTheirPosition(t *testing.T) {
	for text, want := range map[string]int{
		``: 1, `$.`: 3, `$..`: 4, `$.a b`: 5, `$[`: 3, `$[1`: 4, `$[a]`: 3, `$['a]`: 3, `$[::0]`: 5, `$[99999999999999999999]`: 3,
		"$.\xff": 3, `$[?(@.a=1)]`: 8, `$[?(@<)]`: 7, `$[?(1)]`: 6, `$[?@=~"("]`: 7, `$[?@=~"(abcdef){999}"]`: 7,
		`$["a\d"]`: 5, `$["\u00e"]`: 4, `$["\ud83d"]`: 4, `$["\`: 4, `$["\u00e9`: 3, `$[?@=="\w"]`: 8, `$[?@=~"\`: 7,
		"$[?" + strings.Repeat("(", 1000): 4 + maxNesting, strings.Repeat("a", 2*maxBytes): maxBytes + 1,
	} {
		_, err := Parse(text)
		if syntax, ok := errors.AsType[*SyntaxError](err); !ok || syntax.Position != want {
			t.Errorf("%.40q: %v, want an error at %d", text, err, want)
		}
	}
}

func TestWorkIsLimited(t *testing.T) {
	root := document(t, strings.Repeat("[", 100)+`"`+strings.Repeat("a", 100_000)+`"`+strings.Repeat("]", 100))
	for text, want := range map[string]error{
		"$" + strings.Repeat("..*", 20) + ".none":                                             ErrWork,
		"$" + strings.Repeat("[0,0]", 60):                                                     ErrMatches,
		"$[?(@" + strings.Repeat("[0,0]", 9) + "==@" + strings.Repeat("[0,0]", 9) + ".none)]": ErrWork,
		"$[?(1==$" + strings.Repeat("[0,0]", 60) + ")]":                                       ErrMatches,
		`$..[?(@ =~ "(a?){900}b")]`:                                                           ErrWork,
	} {
		// Most of the limit is used up, to keep the test short.
		e := Evaluator{steps: maxSteps - 100_000, matches: maxMatches - 1000}
		if _, err := e.Select(mustParse(t, text), root); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", text, err, want)
		}
	}
}

func TestFilterFollowsTheRootOnce(t *testing.T) {
	const n = 1000
	root, e := document(t, "["+strings.Repeat("1,", n)+`{"max":2}]`), new(Evaluator)
	if matches, err := e.Select(mustParse(t, `$[?(@<$..max)]`), root); len(matches) != n || err != nil || e.steps > 10*n {
		t.Errorf("%d matches in %d steps (%v)", len(matches), e.steps, err)
	}
}

// FuzzPath checks that a path selects the same values in a document as in the subtree of its prefix.
func FuzzPath(f *testing.F) {
	for _, c := range selections() {
		f.Add(c[0])
	}
	root := document(f, sample)
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(text)
		if err != nil {
			if syntax, ok := errors.AsType[*SyntaxError](err); !ok || syntax.Position < 1 || syntax.Position > len(text)+1 {
				t.Fatalf("no position in the path: %v", err)
			}
			return
		}
		want, err := selected(p, root)
		if err != nil {
			return
		}
		subtree := root
		for _, name := range p.Prefix() {
			if i := subtree.Find(name); i >= 0 {
				subtree, p.steps = subtree.Child(i), p.steps[1:]
			} else {
				break
			}
		}
		if got, err := selected(p, subtree); got != want || err != nil {
			t.Errorf("%q (%v) in the subtree, %q in the document", got, err, want)
		}
	})
}

package conf

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"
)

const (
	envPrefix  = "RONDO_"
	fileFlag   = "config"
	fileEnv    = envPrefix + "CONFIG"
	fileDoc    = "YAML file to read settings from"
	viperDelim = "::" // names have dots of their own
)

// Loaded is a configuration together with where each value came from.
type Loaded struct {
	Config
	Ignored []string          // variables that are no setting, and resemble none
	Skipped []error           // variables with a value that was probably meant for another program
	Retired []*RetiredError   // the places that name a retired setting. Load refuses all except the Harmless
	sources map[string]string // by name: "--listen", "RONDO_LISTEN", "rondo.yaml:3", SourceCache; absent: the default
}

// Source says where the value of a setting came from.
func (l Loaded) Source(name string) string {
	if s := l.sources[name]; s != "" {
		return s
	}
	return SourceDefault
}

// Bind adds --config and a flag for every setting.
func Bind(flags *pflag.FlagSet) {
	BindSome(flags, func(Setting) bool { return true })
	bindRetired(flags)
}

// BindSome adds --config and a flag for each setting that is wanted.
func BindSome(flags *pflag.FlagSet, wanted func(Setting) bool) {
	flags.String(fileFlag, "", fileDoc)
	aliases := make(map[string]string)
	for _, s := range Settings() {
		if !wanted(s) {
			continue
		}
		text := s.Default()
		f := flags.VarPF(&flagText{text: text, kind: s.flagType()}, s.Name, "", s.usage())
		if s.Kind == KindBool {
			f.NoOptDefVal = "yes"
		}
		if s.Alias {
			aliases[s.Redis] = s.Name
		}
	}
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(aliases[name], name))
	})
}

// Load puts together the values of flags that Bind has made, of env (as
// os.Environ gives it), of the YAML file and the defaults, the first found
// winning, and validates them. An empty file means the one that --config or
// RONDO_CONFIG names, if any; flags may be nil.
func Load(flags *pflag.FlagSet, file string, env []string) (Loaded, error) {
	l, err := Read(flags, file, env)
	for _, retired := range l.Retired {
		if !retired.Harmless() {
			err = errors.Join(err, retired)
		}
	}
	if err != nil {
		return l, err
	}
	return l, l.Validate()
}

// Read is Load, but checks each value only by itself. A tool needs that, because it does not see the flags and variables of the node.
func Read(flags *pflag.FlagSet, file string, env []string) (Loaded, error) {
	var errs []error
	fromEnv, strays := readEnv(env)
	file = chooseFile(flags, file, env)
	fromFile := map[string]given{}
	if file != "" {
		var err error
		if fromFile, err = readFile(file); err != nil {
			errs = append(errs, err)
		}
	}
	l := Loaded{Config: Default(), sources: map[string]string{}}
	l.File = file
	l.skipForeignName(fromEnv)
	merged, err := merge(flags, fromEnv, fromFile)
	if err != nil {
		return Loaded{}, err
	}
	for _, s := range Settings() {
		l.sources[s.Name] = sourceOf(s.Name, flags, fromEnv, fromFile)
		if err := s.load(&l.Config, merged.GetString(s.Name)); err != nil {
			var e *Error
			if errors.As(err, &e) {
				e.Source = l.sources[s.Name]
			}
			errs = append(errs, err)
		}
	}
	for _, name := range l.ApplyCacheDefaults(func(name string) bool { return IsGiven(l.Source(name)) }) {
		l.sources[name] = SourceCache
	}
	l.Retired = findRetired(flags, fromEnv, fromFile, given{merged.GetString("local-settings"), l.Source("local-settings")})
	errs = append(errs, l.strays(strays)...)
	return l, errors.Join(errs...)
}

// Reread returns c with the values that its file has now, and the names of these settings. A setting that is covered by a flag or a
// variable keeps its value, and a setting that has left the file gets its default.
func Reread(c Config, covered func(name string) bool) (now Config, inFile []string, err error) {
	values, err := readFile(c.File)
	for _, s := range Settings() {
		switch v, found := values[s.Name]; {
		case covered(s.Name):
		case found:
			inFile, err = append(inFile, s.Name), errors.Join(err, s.load(&c, v.text))
		default:
			err = errors.Join(err, s.Set(&c, s.Default()))
		}
	}
	c.ApplyCacheDefaults(func(name string) bool { return covered(name) || slices.Contains(inFile, name) })
	return c, inFile, err
}

// merge layers the sources by precedence.
func merge(flags *pflag.FlagSet, fromEnv, fromFile map[string]given) (*viper.Viper, error) {
	v := viper.NewWithOptions(viper.KeyDelimiter(viperDelim))
	for _, s := range Settings() {
		v.SetDefault(s.Name, s.Default())
		if flags == nil || flags.Lookup(s.Name) == nil {
			continue
		}
		if err := v.BindPFlag(s.Name, flags.Lookup(s.Name)); err != nil {
			return nil, err
		}
	}
	for _, layer := range []map[string]given{fromFile, fromEnv} { // the later covers the earlier
		values := make(map[string]any, len(layer))
		for name, g := range layer {
			values[name] = g.text
		}
		if err := v.MergeConfigMap(values); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func sourceOf(name string, flags *pflag.FlagSet, fromEnv, fromFile map[string]given) string {
	if flags != nil && flags.Changed(name) {
		return "--" + name
	}
	if g, ok := fromEnv[name]; ok {
		return g.source
	}
	return fromFile[name].source
}

func chooseFile(flags *pflag.FlagSet, file string, env []string) string {
	if file != "" {
		return file
	}
	if flags != nil {
		if f := flags.Lookup(fileFlag); f != nil && f.Changed {
			return f.Value.String()
		}
	}
	for _, kv := range env {
		if name, value, _ := strings.Cut(kv, "="); name == fileEnv {
			return value
		}
	}
	return ""
}

// isGroup says whether settings have names that begin with name and a dot.
func isGroup(name string) bool {
	for _, s := range Settings() {
		if strings.HasPrefix(s.Name, name+".") {
			return true
		}
	}
	return false
}

// FlagError improves the text of an error about a flag that does not exist.
func FlagError(err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	name := unknown.GetSpecifiedName()
	e := &Error{Setting: "--" + name, Unknown: true, Expected: "a flag listed by --help"}
	if meant := Suggest(name); meant != "" {
		e.Meant = "--" + meant
	}
	return e
}

// flagText holds a flag's text until Load reads it: so that a bad value is
// reported like one from a file, together with all others.
type flagText struct {
	text string
	kind string
}

func (f *flagText) String() string     { return f.text }
func (f *flagText) Set(s string) error { f.text = s; return nil }
func (f *flagText) Type() string       { return f.kind }

func (s Setting) flagType() string {
	switch s.Kind {
	case KindEnum:
		return strings.Join(s.Values, "|")
	case KindBool:
		return "yes|no"
	case KindAddress:
		return "host:port"
	case KindLimit:
		return "limit"
	}
	return string(s.Kind)
}

var markdownLink = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)

// usage is the first sentence of the documentation, without Markdown.
func (s Setting) usage() string {
	first, _, _ := strings.Cut(markdownLink.ReplaceAllString(s.Doc, "$1"), ". ")
	return strings.ReplaceAll(strings.TrimSuffix(first, "."), "`", "")
}

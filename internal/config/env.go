package config

import (
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/sys/envvar"
	"github.com/distkit/dist/internal/text/spelling"
)

// lookup looks up the variable of each field, and all of them whatever the
// file says: Go's test cache knows only of those that are looked up.
func lookup(prefix string, fields []field) []string {
	texts := make([]string, len(fields))
	for i, f := range fields {
		texts[i], _ = os.LookupEnv(envName(prefix + f.key))
	}
	return texts
}

// override sets what the environment says. An empty variable says nothing, as
// CI services have no other way to leave one out.
func (l *loader) override(prefix string, fields []field, texts []string) {
	for i, f := range fields {
		if texts[i] == "" {
			continue
		}
		key := prefix + f.key
		env := envName(key)
		l.replace(prefix, f.key, fields)
		l.config.sources[key] = source{env: env}
		f.to.parse(texts[i], func(_ pos, problem, remedy string) {
			l.fail(&Error{Key: key, Env: env, Problem: env + " " + problem, Remedy: remedy})
		})
	}
}

// replace forgets what the file says for the alternatives to a key that the
// environment sets: a variable with a command replaces the file's package.
func (l *loader) replace(prefix, key string, fields []field) {
	for _, group := range [][]string{runKeys, readyKeys()} { // only one key of each can be set
		if !slices.Contains(group, key) {
			continue
		}
		others := group
		switch key {
		case "ready.https", "dockerfile":
		case "ready.http":
			others = append(slices.Clone(group), "ready.cert", "ready.key", "ready.server_name")
		case "ready.grpc":
			others = append(slices.Clone(group), "ready.path")
		case "package", "command", "image":
			others = slices.Concat(group, buildKeys)
		default:
			others = append(slices.Clone(group), "ready.path", "ready.cert", "ready.key", "ready.server_name")
		}
		for _, f := range fields {
			s, set := l.config.sources[prefix+f.key]
			if f.key == key || !slices.Contains(others, f.key) || !set || s.env != "" {
				continue
			}
			delete(l.config.sources, prefix+f.key)
			switch to := f.to.(type) {
			case textValue:
				*to.p = ""
			case listValue:
				*to.p = nil
			case envValue:
				*to.p = nil
			}
		}
	}
}

// environ looks for variables that seem to be overrides and are none. It
// reads os.Environ, of which Go's test cache does not know: nothing but
// complaints may come of it.
func (l *loader) environ() {
	c := l.config
	applied := map[string]bool{}
	for _, s := range c.sources {
		applied[s.env] = true
	}
	odd := slices.DeleteFunc(os.Environ(), func(kv string) bool {
		name, value, _ := strings.Cut(kv, "=")
		return !strings.HasPrefix(name, "DIST_") || applied[name] || envvar.IsReserved(name) || value == ""
	})
	if len(odd) == 0 { // as mostly, and the first nodes wait for the configuration
		return
	}
	slices.Sort(odd)
	known := map[string]bool{}
	var names, sections []string // overrides, and what those of each section begin with
	var telling []string         // those that do not take every text, as others' DIST_DIR would be
	add := func(prefix string, fields []field) {
		for _, f := range fields {
			env := envName(prefix + f.key)
			known[env] = true
			names = append(names, env)
			if _, text := f.to.(textValue); !text {
				telling = append(telling, env)
			}
			section, _, ok := strings.Cut(f.key, ".")
			if prefix != "" {
				section = strings.TrimSuffix(prefix, ".")
			} else if !ok {
				continue
			}
			if begin := envName(section) + "_"; !slices.Contains(sections, begin) {
				sections = append(sections, begin)
			}
		}
	}
	add("", c.fields())
	for _, name := range slices.Sorted(maps.Keys(c.Programs)) {
		add("program."+name+".", c.Programs[name].fields())
	}
	for _, name := range slices.Sorted(maps.Keys(c.Attach)) {
		add("attach."+name+".", c.Attach[name].fields())
	}
	for _, kv := range odd {
		name, _, _ := strings.Cut(kv, "=")
		if known[name] {
			continue
		}
		begins := func(section string) bool { return strings.HasPrefix(name, section) }
		switch {
		case slices.ContainsFunc(sections, begins) && !ofAnother(name):
			var here []string
			for _, n := range names {
				for _, s := range sections {
					if begins(s) && strings.HasPrefix(n, s) {
						here = append(here, n)
					}
				}
			}
			remedy := "known are " + strings.Join(here, ", ")
			if near := spelling.Nearest(name, here); near != "" {
				remedy = "did you mean " + near + "?"
			}
			l.fail(&Error{Env: name, Problem: name + " overrides no key", Remedy: remedy})
		case strings.HasPrefix(name, "DIST_PROGRAM_"), strings.HasPrefix(name, "DIST_ATTACH_"):
			// Good for another module of the same workspace, perhaps.
			c.Warnings = append(c.Warnings, name+" is for a program or cluster that is not configured here")
		default:
			// Others have DIST_ variables too: only a slip of a letter or two, or a
			// section left out, is ours, and even that is no proof.
			var near []string
			for _, n := range telling {
				if strings.HasSuffix(n, strings.TrimPrefix(name, "DIST")) {
					near = append(near, n)
				}
			}
			if n, d := spelling.Closest(name, names); len(near) == 0 && n != "" && d <= 2 {
				near = []string{n}
			}
			if len(near) > 0 {
				c.Warnings = append(c.Warnings, name+" overrides no key; did you mean "+strings.Join(near, " or ")+"?")
			} else if meant := envvar.Meant(name); meant != "" {
				c.Warnings = append(c.Warnings, name+" has no effect; did you mean "+meant+"?")
			}
		}
	}
}

// ofAnother reports whether a variable ends in a key that programs or attached
// clusters have. DIST_PROGRAM_ETCD_PROXY_ARGS is for one that is called
// etcd-proxy, and no slip in the keys of etcd.
func ofAnother(name string) bool {
	var fields []field
	switch {
	case strings.HasPrefix(name, "DIST_PROGRAM_"):
		fields = new(Program).fields()
	case strings.HasPrefix(name, "DIST_ATTACH_"):
		fields = new(Attach).fields()
	}
	return slices.ContainsFunc(fields, func(f field) bool {
		return strings.HasSuffix(name, strings.TrimPrefix(envName(f.key), "DIST"))
	})
}

// IsOverride reports whether a variable may override a key. Other tools have DIST_ variables too.
func IsOverride(name string) bool {
	rest, ok := strings.CutPrefix(name, "DIST_")
	if !ok {
		return false
	}
	fields, isOfSection := Default().fields(), true
	switch section, _, _ := strings.Cut(rest, "_"); section {
	case "PROGRAM":
		fields = new(Program).fields()
	case "ATTACH":
		fields = new(Attach).fields()
	default:
		isOfSection = false
	}
	return slices.ContainsFunc(fields, func(f field) bool {
		own := envName(f.key)
		return name == own || isOfSection && strings.HasSuffix(name, strings.TrimPrefix(own, "DIST"))
	})
}

func checkEnvPattern(text string) (problem, remedy string) {
	switch {
	case text == "" || strings.ContainsFunc(text, func(r rune) bool { return r == '=' || r == ',' || r == ' ' || !unicode.IsGraphic(r) }):
		return "is not the name of a variable", `write a list such as ["LOG_LEVEL", "APP_*"]`
	case strings.Contains(strings.TrimSuffix(text, "*"), "*"):
		return "has a * before its end", `only a prefix can be matched, as in "APP_*"`
	}
	return "", ""
}

package suite

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/secret"
)

// This file remembers the Simulation of a package without a failure. A trial is a function of its binary, its flags and what it has
// read, so another run with the same ones would have the same result. The idea is that of go test's cache.

// maxIdle is how long an entry stays that no run has used.
const maxIdle = 5 * 24 * time.Hour

// inputs are what the trials of a package have read. It is safe for concurrent use.
type inputs struct {
	mu            sync.Mutex
	Files         map[string]job.File
	Variables     map[string]bool
	Environment   bool
	hasFlickered  bool            // one trial has found a file, and another has not
	hasSeenChange bool            // see facts.Simulation
	settings      map[string]bool // see job.Inputs
}

// add adds those of a trial.
func (in *inputs) add(read *job.Inputs) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.Files == nil {
		in.Files, in.Variables = make(map[string]job.File), map[string]bool{"GODEBUG": true, "GOTRACEBACK": true} // for the runtime
		in.settings = make(map[string]bool)
	}
	for _, f := range read.Files {
		old, ok := in.Files[f.Name]
		in.hasFlickered = in.hasFlickered || ok && old.Exists != f.Exists
		in.Files[f.Name] = job.File{Name: f.Name, Exists: f.Exists, IsRead: f.IsRead || old.IsRead}
	}
	for _, name := range read.Variables {
		in.Variables[name] = true
	}
	for _, setting := range read.Settings {
		if secret.Among(setting) != nil { // each trial sets its own DIST_SEED
			in.settings[setting] = true
		}
	}
	in.Environment, in.hasSeenChange = in.Environment || read.Environment, in.hasSeenChange || read.SawChange
}

// addSources adds what a binary with programs was built from. The key of the package knows only the sources of its tests.
func (in *inputs) addSources(list []string) {
	var read job.Inputs
	for _, input := range list {
		if name, isVariable := strings.CutPrefix(input, "$"); isVariable {
			read.Variables = append(read.Variables, name)
		} else {
			_, err := os.Lstat(input)
			read.Files = append(read.Files, job.File{Name: input, Exists: err == nil, IsRead: true})
		}
	}
	in.add(&read)
}

// digest returns a hash of what the inputs are now. isOld says that no file has changed since some time, or since it was looked up.
func (in *inputs) digest(env []string, since time.Time) (sum string, isOld bool) {
	h := sha256.New()
	for _, v := range env {
		if name, _, _ := strings.Cut(v, "="); in.Environment || in.Variables[name] {
			fmt.Fprintf(h, "%q\n", v)
		}
	}
	isOld = !in.hasFlickered
	for _, name := range slices.Sorted(maps.Keys(in.Files)) {
		f := in.Files[name]
		info, err := os.Lstat(name)
		if isOld = isOld && f.Exists == (err == nil); err != nil {
			continue
		}
		target, _ := os.Readlink(name)
		fmt.Fprintf(h, "%q %v %q %v\n", name, info.Mode(), target, ownerOf(info))
		if info.Mode().IsRegular() {
			fmt.Fprintln(h, info.Size())
		}
		if f.IsRead {
			writeContents(h, name, info.IsDir())
		}
		if f.IsRead || !info.IsDir() {
			isOld = isOld && changedAt(info).Before(since)
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil)), isOld
}

// writeContents writes the bytes of a file or the names in a directory, or why they cannot be read.
func writeContents(w io.Writer, name string, isDir bool) {
	if isDir {
		entries, err := os.ReadDir(name)
		for _, e := range entries {
			fmt.Fprintf(w, "%q ", e.Name())
		}
		fmt.Fprintln(w, err)
		return
	}
	f, err := os.Open(name)
	if err == nil {
		defer f.Close()
		_, err = io.Copy(w, f)
	}
	fmt.Fprintln(w, err)
}

// A cacheEntry is the contents of a file of the cache. Only the same executable reads it, so it is no stored format.
type cacheEntry struct {
	Inputs     *inputs
	Digest     string
	Simulation json.RawMessage // with its secrets masked, since CI services save the cache
}

// cacheFile returns the name of the entry of a package; "" if its result cannot be cached.
func (r *run) cacheFile(p *simbuild.SuitePackage) string {
	isRepeatable := r.For == 0 && r.Seed == 0 && r.Shuffle != "on" && !r.Debug && !r.Accept && r.Count == 0 && r.Delays == nil
	if r.CacheDir == "" || p.Key == "" || !isRepeatable {
		return ""
	}
	key, _ := json.Marshal([]any{ // plain data
		r.Version, p.Key, p.Path, p.Dir, r.Dir, os.Getuid(), os.Getgid(), r.Command, r.known[p.Path], r.Vet, r.Omit, r.HasDate,
		len(os.TempDir()), len(os.Getenv("GOTMPDIR")), r.Cover && r.rules.RunsReal, // then an entry also stands for vet
		r.Selection, r.TestFlags, r.Args, r.Mode, r.Date, r.Timeout, r.With, r.Without, r.Shuffle, r.Leaks, r.Cover, r.KeepLogs,
	})
	return filepath.Join(r.CacheDir, fmt.Sprintf("%x", sha256.Sum256(key)))
}

// load returns the cached result of a package, or nil. A damaged entry is as good as none.
func (r *run) load(p *simbuild.SuitePackage) *Simulation {
	name := r.cacheFile(p)
	text, err := os.ReadFile(name)
	sum, text, _ := bytes.Cut(text, []byte("\n"))
	var entry cacheEntry
	var simulation Simulation
	if err != nil || string(sum) != checksum(text) || json.Unmarshal(text, &entry) != nil || json.Unmarshal(entry.Simulation, &simulation) != nil {
		return nil
	}
	if now, _ := entry.Inputs.digest(r.envIn(p.Dir), time.Time{}); now != entry.Digest {
		return nil
	}
	os.Chtimes(name, time.Now(), time.Now())
	return &simulation
}

func checksum(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// store remembers the result of a package whose trials have all run, unless they have found a failure. It is only a cache, so an
// error does not matter.
func (r *run) store(p *Package) {
	name := r.cacheFile(p.built.SuitePackage)
	isRed := func(t *Test) bool {
		return slices.ContainsFunc(t.failures(), func(f *Failure) bool {
			return f.Evidence.FailsAnyway() || (r.HasDate || t.MustSimulate) && f.Evidence.WantsSeeds()
		})
	}
	if name == "" || slices.ContainsFunc(p.withMain(), isRed) || p.unexplained() != nil || r.hasOwnSecrets(p) {
		return
	}
	// The times of files may be a tick of the kernel behind the clock.
	sum, isOld := p.inputs.digest(r.envIn(p.Dir), r.began.Add(-10*time.Millisecond))
	simulation, err := json.Marshal(p.Simulation)
	if err != nil || !isOld {
		return
	}
	if text, err := json.Marshal(cacheEntry{&p.inputs, sum, MaskJSON(simulation)}); err == nil {
		r.trimOnce.Do(r.trimCache)
		nodefiles.Write(name, append([]byte(checksum(text)+"\n"), text...), 0o600, -1, -1)
	}
}

func (r *run) trimCache() {
	entries, _ := os.ReadDir(r.CacheDir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > maxIdle {
			os.Remove(filepath.Join(r.CacheDir, e.Name()))
		}
	}
}

package gobuild

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"
)

// This file limits the size of the cache of builds.

const (
	maxCacheSize = 4 << 30 // bytes

	// minIdle protects the executables that are in use without a pin, as when the process that has built one passes on only its path.
	minIdle = time.Hour

	// pinFile is beside an executable. Each process that may start the executable holds a shared lock on it.
	pinFile = ".pin"
)

// pins has the locks of this process, by their paths.
var pins sync.Map

// pin keeps an executable in the cache until [Unpin] is called or this process exits.
func pin(executable string) {
	if runtime.GOOS == "windows" { // an open file would keep even the user from removing the cache
		return
	}
	lock := flock.New(filepath.Join(filepath.Dir(executable), pinFile))
	if ok, _ := lock.TryRLock(); !ok {
		return
	}
	if previous, ok := pins.Swap(lock.Path(), lock); ok {
		previous.(*flock.Flock).Close()
	}
}

// Unpin allows the eviction of all executables that this process has asked for. Each pin holds a descriptor, which would otherwise
// look like a leak after the tests.
func Unpin() {
	for path, lock := range pins.Range {
		pins.Delete(path)
		lock.(*flock.Flock).Close()
	}
}

// isPinned reports whether the directory of an executable, or of a build, has an executable that a process may start.
func isPinned(dir string) bool {
	return slices.ContainsFunc(append(executableDirs(dir), dir), func(dir string) bool {
		lock := flock.New(filepath.Join(dir, pinFile), flock.SetFlag(os.O_RDWR))
		defer lock.Close()
		isFree, err := lock.TryLock()
		return err == nil && !isFree
	})
}

// executableDirs returns the directories of the copies that a build has kept.
func executableDirs(build string) []string {
	dirs, _ := filepath.Glob(filepath.Join(glob(build), strings.Repeat("[0-9a-f]", 32)))
	return dirs
}

// A cacheEntry is evicted as a whole.
type cacheEntry struct {
	build string
	dir   string // of an executable; or build, which goes with its last executable
	used  time.Time
}

// evict removes the least recently used entries, until the cache has at most limit bytes or the rest is in use. own is the
// directory of a build in that cache, which the caller has locked.
func evict(own string, limit int64, now time.Time) {
	all := filepath.Dir(own)
	excess := sizeOf(all) - limit
	for _, e := range cacheEntries(all) {
		if excess <= 0 || now.Sub(e.used) < minIdle {
			return
		}
		if e.build == own {
			excess -= e.remove()
		} else if release := claimBuild(e.build); release != nil {
			excess -= e.remove()
			release()
		}
	}
}

// cacheEntries returns the entries in the directory of all builds, the least recently used first.
func cacheEntries(all string) (entries []cacheEntry) {
	byUse := func(a, b cacheEntry) int { return a.used.Compare(b.used) }
	builds, _ := filepath.Glob(filepath.Join(glob(all), "*"))
	for _, build := range builds {
		dirs := executableDirs(build)
		if dirs == nil { // it has failed
			dirs = []string{build}
		}
		var ofBuild []cacheEntry
		for _, dir := range dirs {
			if info, err := os.Stat(dir); err == nil {
				ofBuild = append(ofBuild, cacheEntry{build, dir, info.ModTime()})
			}
		}
		if len(ofBuild) > 0 {
			slices.SortFunc(ofBuild, byUse)
			ofBuild[len(ofBuild)-1].dir = build
		}
		entries = append(entries, ofBuild...)
	}
	slices.SortStableFunc(entries, byUse)
	return entries
}

// remove returns the number of bytes that it has freed. The caller must have locked the build.
func (e cacheEntry) remove() (freed int64) {
	if isPinned(e.dir) {
		return 0
	}
	paths := []string{e.dir}
	if e.dir == e.build {
		paths, _ = filepath.Glob(filepath.Join(glob(e.build), "*"))
	}
	for _, path := range paths {
		if filepath.Base(path) == "lock" { // another process may be waiting for it
			continue
		}
		if size := sizeOf(path); os.RemoveAll(path) == nil {
			freed += size
		}
	}
	return freed
}

// sizeOf returns the size of a file, or of all files below a directory.
func sizeOf(path string) (size int64) {
	filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return nil
	})
	return size
}

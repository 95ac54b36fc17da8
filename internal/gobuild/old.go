package gobuild

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/gofrs/flock"
)

// Builds that nobody has used for this time are removed.
const (
	keepBuilds  = 7 * 24 * time.Hour
	keepOutputs = 24 * time.Hour // what a build was before its sources changed
)

// OldBuilds returns the directories of builds in the user's cache that nobody has used for a
// long time. A later build would remove them. RemoveOld removes them now.
func OldBuilds() []string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil
	}
	return oldBuilds(filepath.Join(cache, "dist", "build"), time.Now())
}

// RemoveOld removes a directory that OldBuilds has returned, unless a new build is using it.
// It reports whether it has removed the directory.
func RemoveOld(path string) bool { return removeOld(path) }

// oldBuilds finds, in the directory of all builds, the builds that nobody has used for a long
// time. It also finds old executables of the other builds, from before their sources changed.
func oldBuilds(all string, now time.Time) (paths []string) {
	builds, err := os.ReadDir(all)
	if err != nil {
		return nil
	}
	for _, d := range builds {
		dir := filepath.Join(all, d.Name())
		info, err := d.Info()
		if err != nil || !info.IsDir() {
			continue
		}
		if now.Sub(info.ModTime()) > keepBuilds {
			if release := claimBuild(dir); release != nil {
				release()
				paths = append(paths, dir)
			}
			continue
		}
		outputs := executableDirs(dir)
		newest := time.Time{}
		for _, o := range outputs {
			if info, err := os.Stat(o); err == nil && info.ModTime().After(newest) {
				newest = info.ModTime()
			}
		}
		for _, o := range outputs {
			if info, err := os.Stat(o); err == nil && info.ModTime().Before(newest) && now.Sub(info.ModTime()) > keepOutputs {
				paths = append(paths, o)
			}
		}
	}
	return paths
}

func removeOld(path string) bool {
	if _, err := os.Stat(filepath.Join(path, "lock")); err == nil { // all of a build
		release := claimBuild(path)
		if release == nil {
			return false
		}
		defer release()
	}
	return !isPinned(path) && os.RemoveAll(path) == nil
}

// claimBuild locks the directory of a build. It returns nil if another process has the lock.
func claimBuild(dir string) (release func()) {
	lock := flock.New(filepath.Join(dir, "lock"))
	if ok, err := lock.TryLock(); err != nil || !ok {
		return nil
	}
	return func() { lock.Close() }
}

// prune removes the builds that nobody has used for a long time.
func prune(all string, now time.Time) {
	for _, path := range oldBuilds(all, now) {
		removeOld(path)
	}
}

// glob quotes a path for use in a pattern.
func glob(path string) string {
	if runtime.GOOS == "windows" {
		return path // there is no escape, and no name with a star
	}
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

package fusefs

import (
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/testenv"
)

var ext4Scripts = flag.Uint64("ext4", 0, "how many random scripts TestAgainstExt4 runs, from -seed on; 0 skips the tests on ext4")

// An ext4 is an image with a real file system, with the defaults of mkfs and mount.
type ext4 struct{ image, point string }

func newExt4(t *testing.T) *ext4 {
	t.Helper()
	if *ext4Scripts == 0 {
		t.Skip("mounts an image of ext4: run it with -args -ext4=100")
	}
	if os.Geteuid() != 0 {
		t.Skip("mounting an image of ext4 needs root")
	}
	e := &ext4{t.TempDir() + "/image", t.TempDir()}
	if out, err := exec.Command("mkfs.ext4", "-q", "-b", "4096", "-T", "default", e.image, "64M").CombinedOutput(); err != nil {
		t.Skipf("mkfs.ext4, from e2fsprogs: %v: %s", err, out)
	}
	if err := e.mounted(func() {}); err != nil {
		t.Skip(err)
	}
	return e
}

// mounted calls f with the image mounted in a namespace of its own, which ends with this process at
// the latest, and frees the loop device.
func (e *ext4) mounted(f func()) (err error) {
	launcher.OnDisposableThread(func() {
		if err = unix.Unshare(unix.CLONE_NEWNS); err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
		}
		var out []byte
		if err == nil {
			out, err = exec.Command("mount", "-t", "ext4", "-o", "loop", e.image, e.point).CombinedOutput()
		}
		if err != nil {
			err = fmt.Errorf("mount an image of ext4: %w: %s", err, out)
			return
		}
		defer func() { err = unix.Unmount(e.point, 0) }()
		f()
	})
	return err
}

// crash runs a script in an empty directory, cuts the power, and calls look after the recovery.
func (e *ext4) crash(text string, look func(dir string)) {
	dir := e.point + "/data"
	check(e.mounted(func() {
		check(script(e.point, "rm data; mkdir data; syncfs ."))
		check(script(dir, strings.ReplaceAll(text, timer, "sync ..")))
		// As in xfstests: EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH writes nothing more.
		check(withFile(dir, func(fd int) error { return unix.IoctlSetPointerInt(fd, 0x8004587d, 2) }))
	}))
	check(e.mounted(func() { look(dir) }))
}

// timer stands in a script for a commit of the journal that the program has not asked for.
const timer = "timer"

func init() {
	lives["recorded"] = func(text string) error {
		check(fileop.Start.Send("."))
		check(script(".", strings.ReplaceAll(text, timer, "")))
		check(fileop.Stop.Send("."))
		return script(".", "write last 0 1 1") // only this may be torn
	}
}

// crash runs a script in an empty directory. It calls look with what a power failure leaves, and then
// with each state that a sweep has for the end of the script.
func (b *bench) crash(text string, seed uint64, look func(dir string, live bool, model crashstate.Model)) {
	b.t.Helper()
	for _, e := range must(os.ReadDir(b.dir)) {
		check(os.RemoveAll(filepath.Join(b.dir, e.Name())))
	}
	b.run("recorded", text)
	must(b.PowerOff(seed))
	os.Remove(b.dir + "/last")
	look(b.dir, true, crashstate.Power)
	timeline, release, err := crashstate.Load(fileop.Path(must(filepath.EvalSymlinks(b.dir))), nil)
	check(err)
	defer release()
	states := []crashstate.State{{Crash: crashstate.Crash{Point: timeline.Points(), Model: crashstate.Power}}}
	for _, s := range must(timeline.States(b.t.Context(), seed)) {
		if s.Model != crashstate.Power && s.Model != crashstate.Unrelated && s.Crashes[len(s.Crashes)-1].Point == timeline.Points() {
			states = append(states, s)
		}
	}
	built := b.t.TempDir() + "/state"
	for _, s := range states {
		check(timeline.Tree(s).Write(built))
		look(built, false, s.Model)
		check(os.RemoveAll(built))
	}
}

// Each script follows syncSetup. ext4 leaves the same, unless its timer commits the journal meanwhile.
const syncSetup = "write log 0 4096 1; write log 4096 4096 1; allocate wal 0 0x100000; write old 0 3 1; mkdir d; syncfs .; "

var syncCases = []struct{ name, script, want string }{
	{"fdatasync of an overwrite", "mv old new; write log 0 8192 2; fdatasync log", "log 8192×2"},
	{"O_DSYNC overwrite", "mv old new; dsync log 0 8192 2", "log 8192×2"},
	{"RWF_DSYNC overwrite", "mv old new; rwf-dsync log 0 8192 2", "log 8192×2"},
	{"msync of an overwrite", "mv old new; msync log 0 8192 2", "log 8192×2"},
	{"O_DSYNC overwrite before an append", "mv old new; write wal 0x100000 1 2; dsync log 0 8192 2", "log 8192×2"},
	{"fsync of an unchanged file", "mv old new; sync log", ""},
	{"fdatasync of the renamed file", "mv old new; fdatasync new", ""},
	{"sync_file_range", "mv old new; write log 8192 1 2; writeback log", ""},
	{"mkdir, link and unlink", "mkdir e; ln log e/link; rm old; write log 0 8192 2; fdatasync log", "log 8192×2"},
	{"a reserved block, written again", "dsync wal 0 1 2; mv old new; dsync wal 1 1 2", "wal 2×2 1048574×0"},
	{"names after the file's last change", "write log 8192 1 2; writeback log; timer; mv old new; fdatasync log", "log 8192×1 1×2"},
	{"a size after the directory's sync", "create a 0600; sync .; truncate a 9", "a"},
	{"msync of another page", "store log 0 4096 2; msync log 4096 4096 3", "log 4096×1 4096×3"},

	{"fsync of the renamed file", "mv old new; sync new", "new 3×1, -old"},
	{"fsync of another directory", "mv old new; sync d", "new 3×1, -old"},
	{"fdatasync of a directory", "mv old new; fdatasync .", "new 3×1, -old"},
	{"fdatasync of a new file", "mv old new; create a 0600; fdatasync a", "a, new 3×1, -old"},
	{"fdatasync of an append", "mv old new; write log 8192 1 2; fdatasync log", "log 8192×1 1×2, new 3×1, -old"},
	{"fdatasync of a truncation", "mv old new; truncate log 1; fdatasync log", "log 1×1, new 3×1, -old"},
	{"fdatasync of fallocate", "mv old new; allocate log 0 8193; fdatasync log", "log 8192×1 1×0, new 3×1, -old"},
	{"O_DSYNC into a reserved block", "mv old new; dsync wal 0 1 2", "new 3×1, -old, wal 1×2 1048575×0"},
	{"a size between two syncs of the directory", "create a 0600; sync .; truncate a 9; sync .", "a 9×0"},
	{"syncfs", "mv old new; write log 0 8193 2; syncfs d", "log 8193×2, new 3×1, -old"},
	{"syncfs of a mapping", "store-syncfs log 0 8192 2", "log 8192×2"},
	{"syncfs of another file system", "mv old new; syncfs ../../../../../../../../../../proc", ""},
	{"sync", "mv old new; write log 0 8193 2; sync-all", "log 8193×2, new 3×1, -old"},
}

// changes describes how a directory differs from what syncSetup leaves.
func changes(dir string) string {
	all := strings.Split(contents(dir), ", ")
	if !slices.Contains(all, "old 3×1") {
		all = append(all, "-old")
	}
	all = slices.DeleteFunc(all, func(s string) bool { return s == "log 8192×1" || s == "old 3×1" || s == "wal 1048576×0" })
	slices.SortFunc(all, func(a, b string) int { return strings.Compare(strings.TrimPrefix(a, "-"), strings.TrimPrefix(b, "-")) })
	return strings.Join(all, ", ")
}

func TestWhatSyncsCommit(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	needSyncfs(t)
	b := newBench(t)
	for _, c := range syncCases {
		b.crash(syncSetup+c.script, 0, func(dir string, live bool, model crashstate.Model) {
			if got := changes(dir); model == crashstate.Power && got != c.want {
				t.Errorf("%s (live: %t): got %q, want %q", c.name, live, got, c.want)
			}
		})
	}
}

func TestWhatSyncsCommitOnExt4(t *testing.T) {
	e := newExt4(t)
	for _, c := range syncCases {
		var got string
		for range 3 { // a sync(2) by any process also commits the journal
			if e.crash(syncSetup+c.script, func(dir string) { got = changes(dir) }); got == c.want {
				break
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A snapshot is a directory. Files are told apart by the last six bits of their modes.
type snapshot struct {
	names map[string]fs.FileMode
	files map[fs.FileMode][]byte
}

const fileID = 0o77

func takeSnapshot(dir string) snapshot {
	s := snapshot{make(map[string]fs.FileMode), make(map[fs.FileMode][]byte)}
	check(fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if s.names[name] = fs.ModeDir; err == nil && !e.IsDir() {
			s.names[name] = must(e.Info()).Mode()
			s.files[s.names[name]&fileID] = must(os.ReadFile(filepath.Join(dir, name)))
		}
		return err
	}))
	return s
}

// A fact is the names of a directory, or the size or a sector of a file.
type fact struct {
	file   fs.FileMode
	sector int
}

const (
	allNames, fileSize = -2, -1 // in place of a sector
	maxSectors         = 96     // of a file
)

func (f fact) String() string {
	switch f.sector {
	case allNames:
		return "the names"
	case fileSize:
		return fmt.Sprintf("the size of file %#o", uint32(f.file))
	}
	return fmt.Sprintf("offset %d of file %#o", f.sector*sectorSize, uint32(f.file))
}

func (s snapshot) facts() []fact {
	all := []fact{{0, allNames}}
	for _, file := range slices.Sorted(maps.Keys(s.files)) {
		for sector := fileSize; sector < maxSectors; sector++ {
			all = append(all, fact{file, sector})
		}
	}
	return all
}

func (s snapshot) value(f fact) any {
	switch data := s.files[f.file]; {
	case f.sector == allNames:
		return fmt.Sprint(s.names)
	case f.sector == fileSize:
		return len(data)
	case f.sector*sectorSize < len(data):
		return data[f.sector*sectorSize]
	}
	return byte(0)
}

// A workload is a random script, with what a plain directory had after each line.
type workload struct {
	lines  []string
	past   []snapshot   // the first is empty
	synced map[fact]int // the oldest snapshot that the script's syncs allow
}

var scriptVerbs = strings.Fields(`create create mkdir mv mv mv mv exchange ln rm rm chmod write write write write store truncate allocate reserve punch zero
	sync sync fdatasync fdatasync fdatasync dsync dsync osync rwf-dsync rwf-sync direct msync msync writeback timer syncfs`)

func newWorkload(dir string, seed uint64) *workload {
	w := &workload{past: []snapshot{takeSnapshot(dir)}, synced: make(map[fact]int)}
	created, renamed := make(map[fs.FileMode]int), make(map[fs.FileMode]int)
	add := func(verb, name string, args ...any) {
		line, before := strings.TrimSpace(verb+" "+name+" "+fmt.Sprintln(args...)), w.past[len(w.past)-1]
		onlySyncs := slices.Contains([]string{"sync", "fdatasync", "writeback", timer, "syncfs", "sync-all"}, verb)
		if !onlySyncs && script(dir, line) != nil {
			return
		}
		now, at := takeSnapshot(dir), len(w.past)
		for file, data := range before.files { // a removed file may come back
			if now.files[file] == nil {
				now.files[file] = data
			}
		}
		w.lines, w.past = append(w.lines, line), append(w.past, now)
		file, from, to := now.names[name]&fileID, fileSize, maxSectors
		need := func(f fact, at int) { w.synced[f] = max(w.synced[f], at) }
		switch verb {
		case "create":
			created[file] = at
			return
		case "mv", "ln", "chmod":
			renamed[before.names[name]&fileID] = at
			return
		case "syncfs", "sync-all":
			for _, f := range now.facts() {
				need(f, at)
			}
			return
		case "sync", "fdatasync":
			if now.names[name].IsDir() {
				need(fact{0, allNames}, at)
				return
			}
		case "dsync", "osync", "rwf-dsync", "rwf-sync", "direct", "msync":
			from, to = args[0].(int)/sectorSize, (args[0].(int)+args[1].(int))/sectorSize
		default:
			return
		}
		for sector := from; sector < to; sector++ {
			need(fact{file, sector}, at)
		}
		if need(fact{0, allNames}, created[file]); verb == "sync" {
			need(fact{0, allNames}, renamed[file])
		}
	}
	add("mkdir", "d")
	add("create", "a", 0o601)
	add("write", "a", 0, 4*blockSize, 254)
	add("create", "d/b", 0o602)
	add("allocate", "d/b", 0, 6*blockSize)
	add("sync", "a")
	add("sync", "d/b")
	r := rand.New(rand.NewPCG(seed, 0))
	for length := len(w.lines) + 2 + r.IntN(14); len(w.lines) < length; {
		now, at := w.past[len(w.past)-1], len(w.past)
		old := slices.Sorted(maps.Keys(now.names))
		name, other := old[r.IntN(len(old))], []string{"", "d/", "e/"}[r.IntN(3)]+string(rune('a'+r.IntN(5)))
		unit := []int{sectorSize, blockSize}[r.IntN(2)]
		off, n, end := r.IntN(6*blockSize)/unit*unit, (1+r.IntN(2*blockSize/unit))*unit, len(now.files[now.names[name]&fileID])
		switch verb := scriptVerbs[r.IntN(len(scriptVerbs))]; {
		case verb == "create":
			add(verb, other, 0o600+at)
		case verb == "mkdir":
			add(verb, other)
		case verb == timer:
			add(verb, "")
		case verb == "syncfs" && r.IntN(8) == 0:
			add("sync-all", "")
		case verb == "sync" || verb == "fdatasync" || verb == "syncfs":
			add(verb, name)
		case name == ".":
		case verb == "mv" || verb == "exchange" || verb == "ln":
			if now.names[other] != now.names[name] {
				add(verb, name, other)
			}
		case now.names[name].IsDir():
		case verb == "rm" || verb == "writeback":
			add(verb, name)
		case verb == "chmod":
			add(verb, name, uint32(now.names[name]^0o100))
		case verb == "truncate":
			add(verb, name, off)
		case verb == "store" || verb == "msync":
			if off = off / blockSize * blockSize; off+n <= end {
				add(verb, name, off, n, at)
			}
		default:
			add(verb, name, off, n, at)
		}
	}
	return w
}

// ages returns the first and the last snapshot in which a fact has the same value as in s, or -1.
func (w *workload) ages(s snapshot, f fact) (first, last int) {
	first, last = -1, -1
	for i, before := range w.past {
		if before.value(f) == s.value(f) {
			if last = i; first < 0 {
				first = i
			}
		}
	}
	return first, last
}

// durable returns an error if a state has lost something that was synced.
func (w *workload) durable(s snapshot) error {
	for _, f := range s.facts() {
		_, last := w.ages(s, f)
		ok := last >= w.synced[f]
		if f.sector == fileSize { // an append may survive in part
			ok = slices.ContainsFunc(w.past[w.synced[f]:], func(p snapshot) bool { return len(p.files[f.file]) <= len(s.files[f.file]) })
		}
		if !ok {
			return fmt.Errorf("%v: %v is older than line %d, which has synced it", f, s.value(f), w.synced[f])
		}
	}
	return nil
}

// losesAsMuch returns an error if our state has kept something that ext4 has lost.
func (w *workload) losesAsMuch(ours, theirs snapshot) error {
	for _, f := range theirs.facts() {
		if _, ok := ours.files[f.file]; ok || f.sector == allNames {
			first, _ := w.ages(ours, f)
			if _, last := w.ages(theirs, f); last >= 0 && first > last {
				return fmt.Errorf("%v: %v is from line %d, and ext4 has %v, from line %d", f, ours.value(f), first, theirs.value(f), last)
			}
		}
	}
	return nil
}

// Whatever ext4 loses, a power failure loses too, both live and in a sweep. No state of either, with
// or without Reorder, loses what was synced.
func TestAgainstExt4(t *testing.T) {
	e := newExt4(t)
	needSyncfs(t)
	defer unix.Umask(unix.Umask(0))
	lossy := 0
	for seed := *firstSeed; seed < *firstSeed+*ext4Scripts; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			w, b := newWorkload(t.TempDir(), seed), newBench(t)
			text := strings.Join(w.lines, ";\n")
			judge := func(who string, err error) {
				if err != nil {
					t.Errorf("%s: %v", who, err)
				}
			}
			var theirs, ours snapshot
			e.crash(text, func(dir string) { theirs = takeSnapshot(dir) })
			judge("ext4", w.durable(theirs))
			if !maps.Equal(theirs.names, w.past[len(w.lines)].names) {
				lossy++
			}
			b.crash(text, seed, func(dir string, live bool, model crashstate.Model) {
				s := takeSnapshot(dir)
				judge(fmt.Sprintf("%v (live: %t)", model, live), w.durable(s))
				if live {
					ours = s
					judge("PowerOff", w.losesAsMuch(s, theirs))
				} else if model == crashstate.Power && !(maps.Equal(s.names, ours.names) && maps.EqualFunc(s.files, ours.files, bytes.Equal)) {
					t.Errorf("the sweep has %s, and PowerOff leaves %s", contents(dir), contents(b.dir))
				}
			})
			b.setFaults(volume.Fault{Reorder: true})
			b.crash(text, seed, func(dir string, live bool, _ crashstate.Model) {
				if live {
					judge("Reorder", w.durable(takeSnapshot(dir)))
				}
			})
			if t.Failed() {
				t.Logf("the script:\n%s", text)
			}
		})
	}
	t.Logf("ext4 has lost names in %d of %d scripts", lossy, *ext4Scripts)
	if *ext4Scripts >= 100 && lossy == 0 {
		t.Error("the power of ext4 was not cut")
	}
}

func TestFaultsOfSyncfs(t *testing.T) {
	needSyncfs(t)
	b := newBench(t)
	b.run("script", "write a 0 3 1; write b 0 3 1; sync-all")
	b.setFaults(volume.Fault{Ops: volume.Sync, Files: "a", Errno: unix.EIO})
	b.run("script", "write b 0 3 2; syncfs .")
	b.mustFail("script", "write a 0 3 3; write b 0 3 3; syncfs .", unix.EIO.Error())
	b.setFaults(volume.Fault{Ops: volume.Sync, At: 2, PowerOff: true})
	b.start("script", "syncfs .; write c 0 3 4; sync-all").Wait()
	if crashes := b.Crashes(); len(crashes) != 1 || crashes[0].Before != "sync the disk" {
		t.Errorf("got the crashes %v", crashes)
	}
	if got, want := contents(b.dir), "a 3×1, b 3×3"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func needSyncfs(t *testing.T) {
	t.Helper()
	if err := nettrace.Available(); err != nil {
		t.Skip(err)
	}
}

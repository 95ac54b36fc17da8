package explore_test

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/testenv"
)

var scripts = flag.Int("scripts", 1, "how many random workloads TestAgainstLive crashes at each operation")

// A script is a random workload in a directory of the node.
type script struct {
	Seed   uint64
	Dir    string
	Record bool
}

// runScript ignores errors: operations that fail count, too. No write crosses or ends at a sector
// boundary unless a small one follows, since a live power failure may keep sectors of the last
// write.
func runScript(ctx context.Context, s script) (struct{}, error) {
	root := dist.Self(ctx).Dir()
	check(os.Chdir(filepath.Join(root, s.Dir)))
	if s.Record {
		check(fileop.Start.Send(root))
		defer func() { check(fileop.Stop.Send(root)) }()
	}
	r := rand.New(rand.NewPCG(s.Seed, 0))
	name := func() string { return []string{"a", "b", "d/c"}[r.IntN(3)] }
	for i := range 20 {
		switch choice := r.IntN(16); choice {
		case 0:
			unix.Mkdir("d", 0o700)
		case 1:
			unix.Rename(name(), name())
		case 2:
			unix.Link(name(), name())
		case 3:
			unix.Unlink(name())
		case 4:
			unix.Chmod(name(), 0o600|uint32(r.IntN(0o100)))
		default:
			fd, _ := unix.Open(name(), unix.O_RDWR|unix.O_CREAT|[]int{0, 0, unix.O_DSYNC}[r.IntN(3)], 0o600)
			switch off, n := r.Int64N(9000), 2+r.Int64N(6000); choice {
			case 5:
				unix.Ftruncate(fd, off)
			case 6:
				unix.Fallocate(fd, []uint32{0, unix.FALLOC_FL_KEEP_SIZE, unix.FALLOC_FL_KEEP_SIZE | unix.FALLOC_FL_PUNCH_HOLE}[r.IntN(3)], off, n)
			case 7:
				unix.Fsync(fd)
			case 8, 9:
				unix.Fdatasync(fd)
			case 10:
				unix.Syncfs(fd)
			default:
				unix.Pwrite(fd, value(i, int(n)), off)
				unix.Pwrite(fd, []byte{1}, 7)
			}
			unix.Close(fd)
		}
	}
	return struct{}{}, nil
}

func listing(dir string) (text string) {
	check(fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		data, _ := os.ReadFile(filepath.Join(dir, name))
		text += fmt.Sprintf("%s %v %d %.4x\n", name, must(d.Info()).Mode(), len(data), sha256.Sum256(data))
		return err
	}))
	return text
}

// At crash point k, the power and kill models must produce the same state as a live crash with
// At(k).
//
//dist:nodes=1
func TestAgainstLive(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for seed := range uint64(*scripts) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			n, ctx := nodeWith(t, ""), t.Context()
			check(os.Mkdir(filepath.Join(n.Dir(), "model"), 0o700))
			must(dist.Call(ctx, n, runScript, script{seed, "model", true}))
			timeline, release, err := crashstate.Load(fileop.Path(n.Dir()), nil)
			check(err)
			defer release()
			var operations []fileop.Op
			for _, op := range must(fileop.Parse(must(os.ReadFile(fileop.Path(n.Dir()))))).Ops {
				if !op.Joined {
					operations = append(operations, op)
				} else {
					operations[len(operations)-1].Data = make([]byte, 2)
				}
			}
			for k := 1; k <= timeline.Operations; k++ {
				model, arm := crashstate.Power, n.Disk().At(k).PowerOff
				if k > 1 && len(operations[k-2].Data) > 1 {
					model, arm = crashstate.Kill, n.Disk().At(k).Kill
				}
				live, built := fmt.Sprint("live", k), filepath.Join(t.TempDir(), "built")
				check(os.Mkdir(filepath.Join(n.Dir(), live), 0o700))
				check(arm())
				if _, err := dist.Call(ctx, n, runScript, script{seed, live, false}); err == nil {
					t.Fatalf("the record has %d operations, and the node has outlived number %d", timeline.Operations, k)
				}
				must(n.Wait(ctx))
				check(timeline.Tree(crashstate.State{Crash: crashstate.Crash{Point: k, Model: model}}).Write(built))
				if got, want := listing(filepath.Join(built, "model")), listing(filepath.Join(n.Dir(), live)); got != want {
					t.Errorf("model %v at operation %d has\n%sand the node has\n%s", model, k, got, want)
				}
				check(n.Restart(ctx))
			}
		})
	}
}

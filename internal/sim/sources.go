package sim

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"sync"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// checkOwnSources returns an error unless the sources of a package's tests still give the code of this process, which is their
// test binary. One of go test -c may be older than they are.
//
// Times of files would be cheaper, but a copy of the binary, or a new checkout, changes them.
func checkOwnSources(ctx context.Context, pkg string, o gobuild.Options) error {
	if isFresh := gobuild.IsRunByGoTest() || prebuilt.Filling() || prebuilt.InUse(); isFresh {
		return nil
	}
	rebuilt, err := gobuild.Build(ctx, &config.Program{Name: path.Base(pkg) + ".test", Package: pkg}, o)
	if err != nil {
		return err
	}
	if _, ok := matching.Load(rebuilt.Key); ok {
		return nil
	}
	own, ownErr := codeSum("/proc/self/exe")
	current, err := codeSum(rebuilt.Path)
	if err := errors.Join(ownErr, err); err != nil {
		return fmt.Errorf("compare the test binary with its sources: %w", err)
	}
	if own != current {
		return simbuild.NotSimulable("the test binary was built from other sources than those here, or with flags that it has not recorded, " +
			"so the simulation would run other code: build it again, or use go test without -c")
	}
	matching.Store(rebuilt.Key, true)
	return nil
}

// matching is the set of the keys of builds that have the code of this process.
var matching sync.Map

// codeSum returns a checksum of an executable's code and data, without its build ID and its debug information.
func codeSum(executable string) (uint32, error) {
	f, err := elf.Open(executable)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	sum := crc32.NewIEEE()
	for _, s := range f.Sections {
		if s.Type == elf.SHT_PROGBITS && s.Flags&elf.SHF_ALLOC != 0 {
			if _, err := io.Copy(sum, s.Open()); err != nil {
				return 0, err
			}
		}
	}
	return sum.Sum32(), nil
}

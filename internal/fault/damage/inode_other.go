//go:build !linux && !darwin

package damage

import (
	"io/fs"
	"os"
)

// supported is false where hard links are not counted, so that damage could reach other files.
const supported = false

type inode struct{}

func identify(fs.FileInfo) (_ inode, links uint64) { return inode{}, 0 }

func allocated(*os.File, int64) []Extent { return nil }

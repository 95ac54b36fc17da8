package volume

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// HiddenSockets returns the paths of the Unix sockets in the directory of a node that has a disk. Linux finds a listener by
// its inode, and only the node's processes see the inodes of the FUSE file system. All others see a socket that refuses them.
func HiddenSockets(dir string) (paths []string) {
	fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type() == fs.ModeSocket {
			paths = append(paths, filepath.Join(dir, name))
		}
		return nil
	})
	return paths
}

// ExplainHidden returns the explanation and the remedy for a result of HiddenSockets.
func ExplainHidden(node, socket string) string {
	return fmt.Sprintf("only the processes of %s can connect to the Unix socket %s: it is on the node's FUSE disk, "+
		"which is mounted from the start in a test with PowerOff or disk faults; put the socket outside the node's directory, or use a port", node, socket)
}

package artifacts

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/distkit/dist/internal/text/secret"
)

// Bounds of what is copied.
const (
	MaxLog = 8 << 20  // of a node's log: its first and its last half
	MaxDir = 64 << 20 // of a node's directory
)

// maxName is the length of a copied name in bytes. It leaves room for a number within the usual 255.
const maxName = 240

// CopyLog adds a node's log to the run, with its secrets masked, and returns the copy's name. Of one that
// is too large the middle is left out, and told of.
func (s *Store) CopyLog(name, log string) (string, error) {
	f, err := os.Open(log)
	if err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	size := info.Size()
	if size == 0 {
		return "", nil
	}
	var kept io.Reader = io.LimitReader(f, MaxLog)
	if size > MaxLog {
		omitted := strings.NewReader(fmt.Sprintf("\n… %d bytes omitted …\n", size-MaxLog))
		kept = io.MultiReader(io.NewSectionReader(f, 0, MaxLog/2), omitted, io.NewSectionReader(f, size-MaxLog/2, MaxLog/2))
	}
	var text strings.Builder
	if _, err := io.Copy(&text, kept); err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	return s.write(name, func(to io.Writer) error {
		_, err := io.WriteString(to, secret.Mask(text.String()))
		return err
	})
}

// CopyDir adds the regular files of a directory to the run, and returns the name
// of the copy; "" if there are none. What would be too much is left out, and is an
// error besides; so is what cannot be read. Names are changed as the package's documentation says,
// and known secrets are overwritten.
func (s *Store) CopyDir(name, dir string) (_ string, err error) {
	base, err := s.Dir()
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	to := s.taken.claim(base, cmp.Or(fileName(name), "_"))
	s.mu.Unlock()
	taken, copies := make(names), map[string]string{".": to} // by the path below dir
	var copyOf func(rel string) string
	copyOf = func(rel string) string {
		if copies[rel] == "" {
			copies[rel] = taken.claim(copyOf(filepath.Dir(rel)), shorten(portable(filepath.Base(rel)), maxName))
		}
		return copies[rel]
	}
	copied, left, room := 0, 0, int64(MaxDir)
	var unread error // the first; the rest is kept all the same
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case os.IsNotExist(err):
			return nil
		case err != nil:
			unread = cmp.Or(unread, err)
			return nil
		case !d.Type().IsRegular(): // links may lead anywhere
			return nil
		}
		rel, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		info, err := d.Info()
		switch {
		case os.IsNotExist(err):
			return nil
		case err != nil:
			unread = cmp.Or(unread, err)
			return nil
		case info.Size() > room:
			left++
			return nil
		}
		r, err := os.Open(path)
		if err != nil {
			unread = cmp.Or(unread, err)
			return nil
		}
		defer r.Close()
		n, err := copyFile(copyOf(rel), r, room)
		room -= n
		copied++
		return err
	})
	err = cmp.Or(err, unread)
	if copied == 0 && err == nil && left == 0 {
		return "", nil
	}
	if err == nil && left > 0 {
		err = fmt.Errorf("%d files omitted: the total exceeds %d MiB", left, MaxDir>>20)
	}
	if err != nil {
		err = fmt.Errorf("keep %s: %w", name, err)
	}
	return to, err
}

func copyFile(to string, r io.Reader, most int64) (int64, error) {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return 0, err
	}
	data, err := io.ReadAll(io.LimitReader(r, most))
	secret.Overwrite(data) // a server's configuration file may have its password
	return int64(len(data)), cmp.Or(os.WriteFile(to, data, 0o600), err)
}

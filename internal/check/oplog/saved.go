package oplog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// ReadSaved reads a history in the directory of a run. The name comes from an events file, which is untrusted,
// so neither the name nor a symbolic link may lead out of dir.
func ReadSaved(dir, name string) (*Log, []Anomaly, error) {
	if dir == "" {
		return nil, nil, errors.New("the run's directory is not known")
	}
	if !filepath.IsLocal(name) {
		return nil, nil, fmt.Errorf("%q is not in the run's directory", name)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, nil, err
	}
	defer root.Close()
	switch info, err := root.Stat(name); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil, fmt.Errorf("%s is missing from the run's directory", name)
	case err != nil:
		return nil, nil, err
	case !info.Mode().IsRegular(): // opening a named pipe would block
		return nil, nil, fmt.Errorf("%s is not a regular file", name)
	}
	f, err := root.Open(name)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	log, anomalies, err := ReadFrom(f)
	if err != nil {
		return nil, nil, fmt.Errorf("%s is damaged: %w", name, err)
	}
	return log, anomalies, nil
}

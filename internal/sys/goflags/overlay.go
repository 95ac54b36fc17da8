package goflags

import (
	"encoding/json"
	"fmt"
	"os"
)

// An Overlay is the content of an -overlay file. It maps the absolute path of a file to the path of the file that the go
// command reads instead, or to "" if the file is treated as missing.
type Overlay map[string]string

type overlayFile struct{ Replace Overlay }

// ReadOverlay reads the named file, in which paths are relative to dir. For the name "" the overlay is empty.
func ReadOverlay(name, dir string) (Overlay, error) {
	overlay := make(Overlay)
	if name == "" {
		return overlay, nil
	}
	var content overlayFile
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, &content)
	}
	if err != nil {
		return nil, fmt.Errorf("read -overlay=%s: %w", name, err)
	}
	for seen, actual := range content.Replace {
		overlay[absolute(dir, seen)] = absolute(dir, actual)
	}
	return overlay, nil
}

// Write writes the overlay to the named file.
func (o Overlay) Write(name string) error {
	text, err := json.Marshal(overlayFile{o})
	if err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o600)
}

// Actual returns the file that the go command reads for path.
func (o Overlay) Actual(path string) string {
	if actual, ok := o[path]; ok {
		return actual
	}
	return path
}

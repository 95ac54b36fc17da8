package main

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
)

// An entry is one member of a tar archive. Its size is set as it is written.
type entry struct {
	*tar.Header
	from string // the file on this machine that has its contents; "": data
	data []byte
}

// streamTar returns the archive of entries. Their files are read as the archive is read.
func streamTar(entries []entry) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		archive := tar.NewWriter(w)
		for _, e := range entries {
			if err := e.writeTo(archive); err != nil {
				w.CloseWithError(err)
				return
			}
		}
		w.CloseWithError(archive.Close())
	}()
	return r
}

func (e entry) writeTo(w *tar.Writer) error {
	var content io.Reader = bytes.NewReader(e.data)
	if e.Size = int64(len(e.data)); e.from != "" {
		f, err := os.Open(e.from)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		content, e.Size = f, info.Size()
	}
	if err := w.WriteHeader(e.Header); err != nil {
		return err
	}
	_, err := io.CopyN(w, content, e.Size)
	if err == io.EOF {
		return fmt.Errorf("%s has changed while it was read", e.from)
	}
	return err
}

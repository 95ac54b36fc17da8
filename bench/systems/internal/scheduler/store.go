package scheduler

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// A Document is read and written as a whole.
type Document struct {
	Name    string
	Text    string
	LastJob int // the number of the last job that took effect
	Token   int // the highest that has opened it
}

var errFenced = errors.New("a later lease has opened the document")

type store struct {
	mu        sync.Mutex
	journal   *server.Journal[Document]
	documents map[string]Document
}

// NewStore recovers the store of documents from dir.
func NewStore(dir string) http.Handler {
	s := &store{documents: map[string]Document{}}
	s.journal = server.OpenJournal(dir, s.apply)
	mux := http.NewServeMux()
	server.Handle(mux, "/open", s.open)
	server.Handle(mux, "/write", s.write)
	server.Handle(mux, "/text", s.text)
	server.Handle(mux, "/status", s.status)
	return mux
}

func (s *store) apply(d Document) { s.documents[d.Name] = d }

// open returns a job's document, which earlier leases can no longer change.
func (s *store) open(_ context.Context, job Job) (Document, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.documents[job.Document]
	if job.Token < d.Token {
		return Document{}, errFenced
	}
	d.Name = job.Document
	d.Token = job.Token
	s.journal.Append(d)
	s.apply(d)
	return d, nil
}

func (s *store) write(_ context.Context, d Document) (server.None, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.Token < s.documents[d.Name].Token && server.Bug != "unfenced-write" {
		return server.None{}, errFenced
	}
	s.journal.Append(d)
	s.apply(d)
	return server.None{}, nil
}

// text returns the text of all documents, in any order.
func (s *store) text(context.Context, server.None) (text string, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.documents {
		text += d.Text
	}
	return text, nil
}

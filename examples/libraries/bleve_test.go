package libraries

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/blevesearch/bleve/v2"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=http simulate
func TestBleve(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveBleve)
		checkStore(t, c, dialHTTP, explore.Only("kill", "kill-at", "pause"))
	})
}

func serveBleve(ctx context.Context) error {
	dir := dist.Self(ctx).Dir() + "/index"
	index, err := bleve.Open(dir)
	if errors.Is(err, bleve.ErrorIndexPathDoesNotExist) {
		index, err = bleve.New(dir, bleve.NewIndexMapping())
	}
	if err != nil {
		return err
	}
	return serveHTTP(ctx, storeHandler(&bleveStore{index: index}))
}

// A bleveStore has a document for each key.
type bleveStore struct {
	mu    sync.RWMutex // a search would find a document before it is persisted
	index bleve.Index
}

func (s *bleveStore) Get(ctx context.Context, key string) (string, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	request := bleve.NewSearchRequest(bleve.NewDocIDQuery([]string{key}))
	request.Fields = []string{"value"}
	found, err := s.index.SearchInContext(ctx, request)
	if err != nil || len(found.Hits) == 0 {
		return "", err
	}
	return found.Hits[0].Fields["value"].(string), nil
}

func (s *bleveStore) Put(_ context.Context, key, value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.Index(key, map[string]string{"value": value})
}

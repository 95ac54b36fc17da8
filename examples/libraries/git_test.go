package libraries

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing/object"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=http simulate
func TestGit(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveGit)
		checkStore(t, c, dialHTTP, explore.Only("pause", "disk-slow")) // gitStore has no recovery from a crash
	})
}

func serveGit(ctx context.Context) error {
	dir := dist.Self(ctx).Dir() + "/repository"
	repository, err := git.PlainInit(dir, false)
	if err != nil {
		return err
	}
	s := &gitStore{dir: dir, repository: repository}
	if err := s.Put(ctx, "README", "so that HEAD exists"); err != nil {
		return err
	}
	return serveHTTP(ctx, storeHandler(s))
}

// A gitStore commits each write, and reads from the last commit.
type gitStore struct {
	mu         sync.Mutex
	dir        string
	repository *git.Repository
}

func (s *gitStore) Get(_ context.Context, key string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	head, err := s.repository.Head()
	if err != nil {
		return "", err
	}
	commit, err := s.repository.CommitObject(head.Hash())
	if err != nil {
		return "", err
	}
	file, err := commit.File(key)
	if errors.Is(err, object.ErrFileNotFound) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return file.Contents()
}

func (s *gitStore) Put(_ context.Context, key, value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	tree, err := s.repository.Worktree()
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(s.dir, key), []byte(value), 0o600); err != nil {
		return err
	}
	if err := tree.AddWithOptions(&git.AddOptions{Path: key, SkipStatus: true}); err != nil {
		return err
	}
	author := &object.Signature{Name: "test", When: time.Now()}
	_, err = tree.Commit("Set "+key, &git.CommitOptions{Author: author, AllowEmptyCommits: true})
	return err
}

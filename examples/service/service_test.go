package main

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

//dist:nodes=1 program=api optional
//dist:nodes=1 program=db
//dist:nodes=1 program=cache
func TestSurvivesSlowCache(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	api, cache := c.Group("api").Node(0), c.Group("cache").Node(0)
	cached := func(t testing.TB) { require.Equal(t, "Ada from the cache", get(t, api, "/users/1")) }
	dist.Eventually(t, 10*time.Second, cached)

	c.Link(cache, api).Delay(time.Minute, 0)
	require.Equal(t, "Ada from the database", get(t, api, "/users/1"))

	c.Heal()
	dist.Eventually(t, 10*time.Second, cached)
}

//dist:nodes=1 program=api optional
//dist:nodes=1 program=db
//dist:nodes=1 program=cache
func TestSurvivesDatabaseRestart(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	api, db := c.Group("api").Node(0), c.Group("db").Node(0)
	require.Equal(t, "Ada from the database", get(t, api, "/users/1"))
	_, err := db.Exec(t.Context(), "psql", "-U", "postgres", "app", "-c", "INSERT INTO users VALUES (3, 'Edsger')")
	require.NoError(t, err)

	db.Kill()
	require.NoError(t, db.Restart(t.Context())) // returns when PostgreSQL has recovered

	// The very first request succeeds, although the service's connection is dead.
	require.Equal(t, "Edsger from the database", get(t, api, "/users/3"))
}

// get returns the service's answer and its source. Its timeout is shorter than the service's.
func get(t testing.TB, api *dist.Node, path string) string {
	t.Helper()
	client := http.Client{Timeout: 3 * time.Second}
	resp, err := client.Get("http://" + api.Addr("http") + path)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, resp.StatusCode, "%s", body)
	return string(body) + " from the " + resp.Header.Get("X-Source")
}

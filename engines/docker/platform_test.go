package main

import (
	"io"
	"net/http"
	"path"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine/external"
)

func TestParsePlatform(t *testing.T) {
	for value, want := range map[string]string{
		"linux/amd64": "linux/amd64", "linux/arm/v7": "linux/arm/v7", "Linux/x86_64": "linux/amd64", "aarch64": "linux/arm64", "linux": "linux/" + runtime.GOARCH,
	} {
		if got := formatPlatform(parsePlatform(value)); got != want {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
	if got := parsePlatform(""); got != nil {
		t.Errorf("without a value: got %v", got)
	}
}

func TestRequestsNameThePlatform(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	requests := make(chan string, 10)
	r := &run{platform: parsePlatform("linux/s390x")}
	r.client = fakeDaemon(t, func(w http.ResponseWriter, request *http.Request) {
		io.Copy(io.Discard, request.Body)
		if request.Method == http.MethodPost {
			requests <- request.URL.Query().Get("platform")
			http.Error(w, "refused", http.StatusBadRequest)
		}
	})
	log := &buildLog{progress: func(string) {}}
	for name, send := range map[string]func(){
		"pull":   func() { r.pull(t.Context(), "localhost/x:1", func(string) {}) },
		"build":  func() { r.buildFromArchive(t.Context(), source{}, nil, log) },
		"create": func() { r.createFor(t.Context(), new(directory), external.Command{Image: "x"}, "", endpoint{}) },
	} {
		if send(); len(requests) != 1 {
			t.Fatalf("%s: %d requests, want 1", name, len(requests))
		}
		if got := <-requests; got != "linux/s390x" {
			t.Errorf("%s: the platform is %q", name, got)
		}
	}
}

func TestImageOfAnotherPlatformIsPulledAgain(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	const wanted = `{"Id": "variant", "Architecture": "s390x", "Config": {"ExposedPorts": {"80/tcp": {}}}}`
	for store, id := range map[string]string{"classic": "variant", "containerd": "index"} {
		var pulled atomic.Bool
		r := &run{platform: parsePlatform("linux/s390x")}
		r.client = fakeDaemon(t, func(w http.ResponseWriter, request *http.Request) {
			switch asks := request.URL.Query().Has("platform"); {
			case path.Base(request.URL.Path) == "_ping":
				w.Header().Set("Api-Version", "1.49")
			case request.Method == http.MethodPost:
				pulled.Store(true)
			case store == "containerd" && !asks:
				io.WriteString(w, `{"Id": "index", "Architecture": "arm64", "Descriptor": {}}`)
			case pulled.Load():
				io.WriteString(w, wanted)
			case asks:
				http.NotFound(w, request)
			default:
				io.WriteString(w, `{"Id": "other", "Architecture": "arm64"}`)
			}
		})
		if got, err := r.Image(t.Context(), "localhost/x:1", func(string) {}); err != nil || got.ID != id || !slices.Equal(got.Ports, []int{80}) {
			t.Errorf("%s: got %+v, %v; want %s with port 80", store, got, err, id)
		}
	}
}

func TestReferencesOfTheTargetPlatform(t *testing.T) {
	got, _ := references([]byte("FROM base:$TARGETARCH\n"), nil, parsePlatform("linux/s390x"))
	if !slices.Equal(got, []string{"base:s390x"}) {
		t.Errorf("got %q", got)
	}
}

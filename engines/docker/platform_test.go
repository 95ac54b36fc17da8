package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine/external"
)

func TestParsePlatform(t *testing.T) {
	for value, want := range map[string]string{
		"linux/amd64": "linux/amd64", "linux/arm/v7": "linux/arm/v7", "Linux/x86_64": "linux/amd64", "aarch64": "linux/arm64", "linux": "linux/" + runtime.GOARCH,
		"i386": "linux/386", "linux/armhf": "linux/arm/v7", "armel": "linux/arm/v6", "linux/arm": "linux/arm/v7", "linux/arm/6": "linux/arm/v6", "linux/arm64/v8": "linux/arm64",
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
		"pull":   func() { r.pull(t.Context(), "localhost/x:1", r.platform, func(string) {}) },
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
	if !slices.Equal(namesOf(got), []string{"base:s390x"}) {
		t.Errorf("got %q", namesOf(got))
	}
}

// offlineRun returns a run for a value of platformVariable. Its daemon has an image with a description under every name, or with ""
// none, and refuses to pull or build. pulls returns the platform that each pull has asked for, by the last element of the image's name.
func offlineRun(t *testing.T, platform, image string) (r *run, pulls func() map[string]string) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	t.Setenv("DOCKER_BUILDKIT", "0")
	requests := make(chan [2]string, 10)
	r = &run{platform: parsePlatform(platform)}
	r.client = fakeDaemon(t, func(w http.ResponseWriter, request *http.Request) {
		io.Copy(io.Discard, request.Body)
		switch query := request.URL.Query(); {
		case query.Has("fromImage"):
			requests <- [2]string{path.Base(query.Get("fromImage")), query.Get("platform")}
			fallthrough
		case request.Method == http.MethodPost:
			http.Error(w, "refused", http.StatusBadRequest)
		case image == "":
			http.NotFound(w, request)
		default:
			io.WriteString(w, image)
		}
	})
	return r, func() map[string]string {
		all := make(map[string]string)
		for len(requests) > 0 {
			pull := <-requests
			all[pull[0]] = pull[1]
		}
		return all
	}
}

func TestWhichLocalImagesFitAPlatform(t *testing.T) {
	for _, test := range []struct {
		wanted, arch, variant string
		fits                  bool
	}{
		{"linux/arm/v7", "arm", "v7", true},
		{"linux/arm/v7", "arm", "v6", false},
		{"linux/arm/v6", "arm", "v7", false},
		{"linux/arm/v6", "arm", "", true},
		{"linux/armhf", "arm", "v7", true},
		{"linux/i386", "386", "", true},
		{"linux/arm64", "arm64", "v8", true},
		{"linux/arm64/v8", "arm64", "", true},
		{"linux/amd64", "amd64", "v3", false},
		{"linux/amd64", "arm64", "", false},
	} {
		r, pulls := offlineRun(t, test.wanted, fmt.Sprintf(`{"Id": "1", "Os": "linux", "Architecture": %q, "Variant": %q}`, test.arch, test.variant))
		_, err := r.Image(t.Context(), "localhost/x:1", func(string) {})
		if pulled := len(pulls()) > 0; pulled == test.fits || (err == nil) != test.fits {
			t.Errorf("%+v: pulled: %t, with the error %v", test, pulled, err)
		}
	}
}

func TestFailedPullNamesThePlatforms(t *testing.T) {
	const arm = `{"Id": "1", "Os": "linux", "Architecture": "arm", "Variant": "v6"}`
	for _, test := range []struct{ platform, image, want string }{
		{"", "", "is not on this machine, and cannot be pulled: "},
		{"s390x", "", "is not on this machine, and cannot be pulled for linux/s390x, which DOCKER_DEFAULT_PLATFORM asks for: "},
		{"s390x", arm, "is on this machine for linux/arm/v6, but cannot be pulled for linux/s390x, which DOCKER_DEFAULT_PLATFORM asks for: "},
	} {
		r, _ := offlineRun(t, test.platform, test.image)
		_, err := r.Image(t.Context(), "localhost/x:1", func(string) {})
		if p, ok := errors.AsType[*external.Problem](err); !ok || !strings.HasPrefix(p.Text, "localhost/x:1 "+test.want) {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}

func TestBaseIsPulledForThePlatformOfItsStage(t *testing.T) {
	const recipe = `ARG OLD=linux/arm/v6
FROM --platform=$BUILDPLATFORM localhost/builder
FROM --platform=$OLD localhost/old
FROM --platform=${TARGETPLATFORM} localhost/named
FROM --platform=${BUILDPLATFORM} localhost/both
FROM localhost/both
COPY --from=0 / /
COPY --from=1 / /
COPY --from=2 / /
COPY --from=3 / /
COPY --from=localhost/copied / /
`
	dir := t.TempDir()
	dockerfile := filepath.Join(dir, "Dockerfile")
	if err := os.WriteFile(dockerfile, []byte(recipe), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, target := range []string{"linux/s390x", ""} {
		r, pulls := offlineRun(t, target, "")
		if _, err := r.Build(t.Context(), external.BuildRequest{Context: dir, Dockerfile: dockerfile}, func(string) {}); err == nil {
			t.Error("the refused build has succeeded")
		}
		want := map[string]string{"builder": "", "old": "linux/arm/v6", "named": target, "both": target, "copied": target}
		if got := pulls(); !maps.Equal(got, want) {
			t.Errorf("for %q: got the pulls %q, want %q", target, got, want)
		}
	}
}

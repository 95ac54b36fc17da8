package explore_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/stub"
)

// An upload is a request to a service that stores three files, with a client that retries.
type upload struct {
	ID             string
	HTTP2, Chunked bool
	DropsError     bool // of the second file
}

const uploadSize = 100_000

func uploadFiles(ctx context.Context, u upload) error {
	client := http.DefaultClient
	if u.HTTP2 {
		client = h2cClient()
	}
	put := func(file int) error {
		var body io.Reader = strings.NewReader(strings.Repeat("x", uploadSize))
		if u.Chunked {
			body = io.MultiReader(body) // hides the length
		}
		resp, err := client.Post(fmt.Sprint(dist.Self(ctx).Group("files").URL(), "/", u.ID, "/", file), "", body)
		if err != nil {
			return err
		}
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	}
	for file := range 3 {
		err := put(file)
		for retry := 0; retry < 2 && err != nil; retry++ {
			err = put(file)
		}
		if dropped := u.DropsError && file == 1; err != nil && !dropped {
			return err
		}
	}
	return nil
}

//dist:nodes=1 group=files ports=http
//dist:nodes=1 group=api
func TestExchangesOfUploads(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	var first, whole sync.Map // the sizes of uploads, by path
	stub.Serve(t, c.Group("files"), http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		n, err := io.Copy(io.Discard, r.Body)
		first.LoadOrStore(r.URL.Path, n)
		if err == nil {
			whole.Store(r.URL.Path, n)
		}
	}))
	const halved = `has a size of [45]\d{4}\n.*fails: partial-request`
	for _, test := range []struct {
		upload
		kept *sync.Map
		ways string
		want []string
	}{
		{upload{}, &first, "partial-request", []string{halved}},
		{upload{Chunked: true}, &first, "partial-request", []string{halved}},
		{upload{HTTP2: true}, &first, "partial-request", []string{`has a size of \d{1,5}\n`}}, // the server reads only whole frames
		{upload{DropsError: true}, &whole, "error-reply outage", nil},
		{upload{DropsError: true}, &whole, "error-reply repeated-error", []string{`exchange 2 .*file 2 has a size of <nil>.*fails: repeated-error\n`}},
		{upload{DropsError: true, HTTP2: true}, &whole, "repeated-error", []string{`exchange 2 .*file 2 has a size of <nil>`}},
		{upload{}, &whole, "partial-request repeated-error", nil},
		{upload{HTTP2: true}, &whole, "partial-request repeated-error", nil},
	} {
		t.Run(fmt.Sprint(test.upload, test.ways), func(t *testing.T) {
			request := func(ctx context.Context, n *dist.Node, id string) error {
				u := test.upload
				u.ID = id
				return dist.Do(ctx, n, uploadFiles, u)
			}
			check := func(_ context.Context, id string, _ []error) error {
				for file := range 3 {
					if n, _ := test.kept.Load(fmt.Sprint("/", id, "/", file)); n != int64(uploadSize) {
						return fmt.Errorf("file %d has a size of %v", file+1, n)
					}
				}
				return nil
			}
			r := &result{TB: t}
			explore.Exchanges(r, c.Group("api"), request, check, explore.Only(strings.Fields(test.ways)...))
			r.want(test.want...)
		})
	}
}

// HTTP/2 sends a repeated path as a number. The first sweep's uploads are more than a link keeps of its past.
//
//dist:nodes=1 group=files ports=http
//dist:nodes=1 group=api
func TestLaterSweepKnowsCommands(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	stub.Serve(t, c.Group("files"), http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
	request := func(ctx context.Context, n *dist.Node, _ string) error {
		return dist.Do(ctx, n, uploadFiles, upload{ID: "same", HTTP2: true})
	}
	for range 2 {
		r := &result{TB: t}
		explore.Exchanges(r, c.Group("api"), request, anything, explore.Only("error-reply"))
		r.want()
		r.wantLog("POST /same/2")
	}
}

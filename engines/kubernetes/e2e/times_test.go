package e2e

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	v1 "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/remotecommand"

	"github.com/distkit/dist"
)

func echo(_ context.Context, s string) (string, error) { return s, nil }

// TestTimes compares the times of nodes in pods with the times of client-go alone, for the same pods and the same amount of
// data.
//
//dist:nodes=3
func TestTimes(t *testing.T) {
	needKubernetes(t)
	binary, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	c := dist.Require(t)
	if _, err := dist.CallAll(t.Context(), c, echo, ""); err != nil {
		t.Fatal(err)
	}
	ours := time.Since(began)
	call := median(t, func() error {
		_, err := dist.Call(t.Context(), c.Node(0), echo, "12345678")
		return err
	})

	like, err := client.List(t.Context(), "default", "dist.run")
	if err != nil || len(like) == 0 {
		t.Fatalf("the nodes are in %d pods, %v", len(like), err)
	}
	began = time.Now()
	var pods [3]*bare
	var all sync.WaitGroup
	for i := range pods {
		all.Go(func() { pods[i] = begin(t, like[0].Spec, binary) })
	}
	all.Wait()
	if t.Failed() {
		t.FailNow()
	}
	alone := time.Since(began)
	round := median(t, func() error { return pods[0].echo("12345678") })
	t.Logf("3 pods answer after %v, by client-go alone after %v: %.2f times", ours.Round(time.Millisecond), alone.Round(time.Millisecond), float64(ours)/float64(alone))
	t.Logf("a call takes %v, and 8 bytes over an attached stream %v: %v more", call, round, call-round)
	if ours > 2*alone || call > round+2*time.Millisecond { // on a busy machine
		t.Error("that is too long")
	}
}

func median(t *testing.T, do func() error) time.Duration {
	t.Helper()
	const rounds = 1000
	all := make([]time.Duration, rounds)
	for i := range all {
		began := time.Now()
		if err := do(); err != nil {
			t.Fatal(err)
		}
		all[i] = time.Since(began)
	}
	slices.Sort(all)
	return all[rounds/2].Round(time.Microsecond)
}

// A bare pod sends back what it gets.
type bare struct {
	in  *io.PipeWriter
	out *io.PipeReader
}

func (b *bare) echo(text string) error {
	if _, err := io.WriteString(b.in, text); err != nil {
		return err
	}
	return b.hear(text)
}

func (b *bare) hear(text string) error {
	got := make([]byte, len(text))
	_, err := io.ReadFull(b.out, got)
	if err == nil && string(got) != text {
		err = errors.New("it has answered " + string(got))
	}
	return err
}

// begin makes a pod, sends it a file as soon as that is possible, and returns when it answers.
func begin(t *testing.T, like v1.PodSpec, file []byte) *bare {
	own := *like.DeepCopy()
	own.NodeName = ""
	c := &own.Containers[0]
	c.Command = []string{"sh", "-c", `read -r line && echo "$line" && head -c "$0" >"$1/file" && echo there && exec cat`}
	c.Args = []string{strconv.Itoa(len(file)), c.VolumeMounts[0].MountPath}
	p, err := client.Create(t.Context(), &v1.Pod{ObjectMeta: meta.ObjectMeta{GenerateName: "bare-"}, Spec: own}, "default")
	if err != nil {
		t.Error(err)
		return nil
	}
	t.Cleanup(func() {
		client.Delete(context.Background(), "default", p.Name)
	})
	for {
		b := attach(t, p.Name)
		if b.echo("line\n") == nil {
			_, err := io.Copy(b.in, bytes.NewReader(file))
			if err := errors.Join(err, b.hear("there\n")); err != nil {
				t.Error(err)
			}
			return b
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func attach(t *testing.T, pod string) *bare {
	in, us := io.Pipe()
	them, out := io.Pipe()
	go func() {
		err := client.Attach(t.Context(), "default", pod, "node", remotecommand.StreamOptions{Stdin: in, Stdout: out})
		in.CloseWithError(io.ErrClosedPipe)
		out.CloseWithError(errors.Join(io.ErrUnexpectedEOF, err))
	}()
	return &bare{us, them}
}

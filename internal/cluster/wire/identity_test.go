package wire

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// These types have one text for all their values.
type (
	pointerError struct{ _ int }
	codeError    int
	structError  struct {
		code  int
		cause error
	}
	sliceError []int
)

func (*pointerError) Error() string { return "failed" }
func (codeError) Error() string     { return "failed" }
func (structError) Error() string   { return "failed" }
func (sliceError) Error() string    { return "failed" }

var (
	errStatic, errStaticTwin = &pointerError{}, &pointerError{}
	errNew                   = errors.New("stale term")
	errAllocated             = fmt.Errorf("term %d", 1)
	errWrapping              = fmt.Errorf("vote: %w", errNew)
	errCarried, errUncarried = fmt.Errorf("term %d", 2), fmt.Errorf("term %d", 2)
)

func init() { Carry(errCarried) }

// Another process fails with each error, and errors.Is has to say of what arrives what it says of the original.
func TestIdentityCrosses(t *testing.T) {
	targets := []error{
		errStatic, errStaticTwin, &pointerError{}, (*pointerError)(nil), errNew, errAllocated, errWrapping, errCarried, errUncarried,
		codeError(1), codeError(2), structError{1, nil}, structError{2, nil}, structError{1, errStatic}, structError{1, errStaticTwin},
		sliceError{1}, io.EOF, errors.New("EOF"),
	}
	var failures []error
	for _, err := range targets {
		failures = append(failures, err, errors.Join(codeError(3), fmt.Errorf("write: %w", err)))
	}
	const variable = "WIRE_TEST_FAILURES"
	if dir := os.Getenv(variable); dir != "" {
		for i, err := range failures {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), encodeFailure(err), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return
	}
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestIdentityCrosses$")
	cmd.Env = append(os.Environ(), variable+"="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, original := range failures {
		b, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(i)))
		if err != nil {
			t.Fatal(err)
		}
		arrived := decodeFailure(b)
		relayed := decodeFailure(encodeFailure(arrived))
		for j, target := range targets {
			if want := errors.Is(original, target); errors.Is(arrived, target) != want || errors.Is(relayed, target) != want {
				t.Errorf("failure %d (%v), target %d (%#v): want %t", i, original, j, target, want)
			}
		}
	}
}

func TestIdentityFromAnotherBuild(t *testing.T) {
	err := decodeFailure(encodeFailure(errNew)).(*RemoteError)
	err.chain[0].Layout++
	err.chain[0].Places++
	if !errors.Is(err, errNew) || errors.Is(err, errAllocated) {
		t.Error("the type and the text do not decide")
	}
}

func TestErrorsWithoutIdentity(t *testing.T) {
	for i, err := range []error{ErrClosed, &hostileError{}, (*hostileError)(nil)} {
		if errors.Is(decodeFailure(encodeFailure(err)), err) {
			t.Errorf("error %d has crossed", i)
		}
	}
}

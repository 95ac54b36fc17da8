//go:build linux

package conformance

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
)

// samples has, for each field of [network.Condition], a condition in which that field matters to a burst of small datagrams.
var samples = map[string]network.Condition{
	"Cut":       {Cut: true},
	"Delay":     {Delay: time.Second},
	"Jitter":    {Jitter: time.Second},
	"Bandwidth": {Bandwidth: 10},
	"Loss":      {Loss: 0.5},
	"Seed":      {Loss: 0.5, Seed: 1},
	"Reorder":   {Reorder: 0.5, Lag: time.Second},
	"Duplicate": {Duplicate: 0.5, Lag: time.Second},
	"Lag":       {Reorder: 0.5, Lag: time.Second},
}

// CheckFields fails for each field of [network.Condition] that a backend neither applies nor refuses, apart from the exempt ones.
//
// observe returns what the backend does to datagrams under a condition, or a [*network.Unsupported] error. Its result must depend
// only on the condition, and has to change when a field is cleared.
func CheckFields(t *testing.T, observe func(*testing.T, network.Condition) (any, error), exempt ...string) {
	for field := range reflect.TypeFor[network.Condition]().Fields() {
		if slices.Contains(exempt, field.Name) {
			continue
		}
		t.Run(field.Name, func(t *testing.T) {
			with := samples[field.Name]
			without := with
			reflect.ValueOf(&without).Elem().FieldByIndex(field.Index).SetZero()
			if with == without {
				t.Fatalf("no sample sets the field %s: add one to samples in package conformance", field.Name)
			}
			got, err := observe(t, with)
			if _, refused := errors.AsType[*network.Unsupported](err); refused {
				return
			}
			control, controlErr := observe(t, without)
			if err := errors.Join(err, controlErr); err != nil {
				t.Fatal(err)
			}
			if reflect.DeepEqual(got, control) {
				t.Errorf("the backend ignores the field %s of %+v: apply it, or refuse it as unsupported", field.Name, with)
			}
		})
	}
}

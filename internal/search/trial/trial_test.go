package trial

import (
	"encoding/binary"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
)

// fill gives v a random value. It fails for whatever is not plain data.
func fill(t *testing.T, r *rand.Rand, v reflect.Value) {
	if !v.CanSet() {
		t.Fatalf("an unexported field of type %v would be lost", v.Type())
	}
	if r.IntN(8) == 0 {
		return
	}
	random := func(of reflect.Type) reflect.Value {
		v := reflect.New(of).Elem()
		fill(t, r, v)
		return v
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(r.Uint64()) >> r.IntN(64))
	case v.CanUint():
		v.SetUint(r.Uint64())
	case v.CanFloat():
		v.SetFloat(r.NormFloat64())
	case kind == reflect.String:
		v.SetString(Text(string(binary.BigEndian.AppendUint64([]byte("<ä\"\n"), r.Uint64()))))
	case kind == reflect.Pointer:
		v.Set(random(v.Type().Elem()).Addr())
	case kind == reflect.Slice:
		for range 1 + r.IntN(3) {
			v.Set(reflect.Append(v, random(v.Type().Elem())))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range r.IntN(3) {
			v.SetMapIndex(random(v.Type().Key()), random(v.Type().Elem()))
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("json") != "-" {
				fill(t, r, v.Field(i))
			}
		}
	default:
		t.Fatalf("%v is not plain data", v.Type())
	}
}

func TestRoundTrip(t *testing.T) {
	for seed := range uint64(200) {
		var sent, received struct {
			Spec   Spec
			Result Result
		}
		fill(t, rand.New(rand.NewPCG(seed, 0)), reflect.ValueOf(&sent).Elem())
		text, err := json.Marshal(sent)
		if err == nil {
			err = json.Unmarshal(text, &received)
		}
		if err != nil || !reflect.DeepEqual(sent, received) {
			t.Fatalf("seed %d: %v\nsent     %+v\nreceived %+v", seed, err, sent, received)
		}
	}
}

func TestPanicKnowsTheFrameOfTheProject(t *testing.T) {
	const text = `panic: nil logger

goroutine 7 [running]:
go.etcd.io/raft/v3.(*raft).step(0x0)
	/home/u/go/pkg/mod/go.etcd.io/raft/v3@v3.6.0/raft.go:10 +0x1
example.com/kv.(*Store).Open(0x0)
	/src/kv/store.go:42 +0x1
`
	if got := NewFailure(finding.Finding{}, text).InProject; got.Place() != "store.go:42" {
		t.Errorf("got %+v, want the line of Open", got)
	}
}

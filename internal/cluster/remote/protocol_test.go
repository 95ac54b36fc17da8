package remote

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// protocols has a hash of the transmitted types for each version of the protocol. If the last hash no longer matches, the
// protocol needs a new version, and this list a new line.
var protocols = map[int]string{
	1:  "33a57523015b5c6c",
	2:  "10790cbf350347dd",
	3:  "10790cbf350347dd", // a method to look at a node
	4:  "229d1bcc4153ef1c", // methodWait, and how a node has ended in faults
	5:  "aeaaf25ce83330d6", // clusters of several groups, and methodEnd
	6:  "822758cc7c2fea72", // failpoints
	7:  "d6657a2c8f94e0ca", // containers and pods
	8:  "9914d69f279e2a9e", // derived ports, and methodHits
	9:  "e07342b983eea3e8", // Exec, files, copy, the keys of containers, and why one has ended
	10: "50660376fb4609a1", // the actions of damage, Replace, clocks, and the settings of pods
	11: "c9a10001f5bb1af5", // one Op and one Reply for all operations on a lease
	12: "6f2cb3fa4d33938c", // the signature of a diagnosis
	13: "edd339d70f645d34", // preemptions
	14: "049c74b7f11d407f", // at rare sites
	15: "dc46e6eb2002bb18", // crash points, the patch of pods, the directory of flags, client certificates
	16: "fc82eb63cd16de74", // inputs, and ready.server_name
	17: "c8602a816a392766", // path, install, url, in_turn and ready.mongodb
	18: "daa9867f718759f6", // the environment of an offer
	19: "fdeb2144dc2cd7ca", // noticed problems, recovered panics in every lease, pass_env as a plain list, and secrets to mask
	20: "5590afdef978b668", // starts with settings, moves, signals, and a number of late nodes
	21: "fa3fe53418ca8341", // the life of a node
	22: "9adea284263de5fa", // torn writes
	23: "4318ce039eda29bd", // arguments for a program whose last word is an operand
}

func TestProtocol(t *testing.T) {
	var b strings.Builder
	for _, v := range []any{
		acquireRequest{}, acquireReply{}, doRequest{}, doReply{}, downRequest{}, waiting{}, []pool.Offer{}, []lease.Ended{},
		hello{}, welcome{}, diagnostics.Diagnosis{},
	} {
		describe(&b, reflect.TypeOf(v), make(map[reflect.Type]bool))
		b.WriteString("\n")
	}
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(b.String())))[:16]
	if protocols[protocol] != sum {
		t.Errorf("version %d of the protocol had the types %q, now they are %q:\n%s", protocol, protocols[protocol], sum, b.String())
	}
}

// describe writes the parts of a type that are transmitted.
func describe(b *strings.Builder, t reflect.Type, seen map[reflect.Type]bool) {
	if t.PkgPath() == "time" {
		b.WriteString(t.String())
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		b.WriteString("[]")
		describe(b, t.Elem(), seen)
	case reflect.Map:
		describe(b, t.Key(), seen)
		b.WriteString(":")
		describe(b, t.Elem(), seen)
	case reflect.Struct:
		if seen[t] {
			return
		}
		seen[t] = true
		b.WriteString("{")
		for f := range t.Fields() {
			tag, ok := f.Tag.Lookup("cbor")
			if !ok {
				tag = f.Tag.Get("json")
			}
			if tag == "-" || !f.IsExported() {
				continue
			}
			fmt.Fprintf(b, "%s %q ", f.Name, tag)
			describe(b, f.Type, seen)
			b.WriteString(";")
		}
		b.WriteString("}")
	default:
		b.WriteString(t.Kind().String())
	}
}

// TestRoundTrip fails for a field of an Op or a Reply that does not cross, whatever its tag says.
func TestRoundTrip(t *testing.T) {
	var op lease.Op
	var reply lease.Reply
	n := 0
	fill(t, reflect.ValueOf(&op).Elem(), &n)
	fill(t, reflect.ValueOf(&reply).Elem(), &n)

	gotOp := cross(t, doRequest{Op: op}).Op
	op.DiskFaults, op.Fault.Args.Errno = nil, 0 // only a cluster in the same process has disks
	if diff := cmp.Diff(op, gotOp); diff != "" {
		t.Errorf("Op (-sent +received):\n%s", diff)
	}

	gotReply, err := cross(t, encodeReply(reply, nil)).decode()
	if err != nil {
		t.Fatal(err)
	}
	byText := cmp.FilterPath( // a *Diagnosis is an error, too, and is compared by its fields
		func(p cmp.Path) bool { return p.Last().Type() == reflect.TypeFor[error]() },
		cmp.Comparer(func(a, b error) bool { return fmt.Sprint(a) == fmt.Sprint(b) }),
	)
	if diff := cmp.Diff(reply, gotReply, byText, cmpopts.IgnoreUnexported(diagnostics.Diagnosis{})); diff != "" {
		t.Errorf("Reply (-sent +received):\n%s", diff)
	}
}

// cross returns v as the other side receives it, after encoding and decoding.
func cross[T any](t *testing.T, v T) T {
	t.Helper()
	b, err := wire.Marshal(v)
	if err == nil {
		v, err = wire.Unmarshal[T](b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// fill sets all that is exported in v to values other than zero. The counter n makes them differ.
func fill(t *testing.T, v reflect.Value, n *int) {
	*n++
	small := *n%127 + 1 // fits any type
	switch typ := v.Type(); {
	case typ == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(int64(*n), 1)))
	case typ == reflect.TypeFor[error]():
		v.Set(reflect.ValueOf(fmt.Errorf("error %d", *n)))
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(small).Convert(typ))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(fmt.Sprint("text ", *n))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(typ.Elem()))
		fill(t, v.Elem(), n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(typ, 2, 2))
		fill(t, v.Index(0), n)
		fill(t, v.Index(1), n)
	case v.Kind() == reflect.Map:
		key, elem := reflect.New(typ.Key()).Elem(), reflect.New(typ.Elem()).Elem()
		fill(t, key, n)
		fill(t, elem, n)
		v.Set(reflect.MakeMap(typ))
		v.SetMapIndex(key, elem)
	case v.Kind() == reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() || f.Anonymous {
				fill(t, field, n)
			}
		}
	}
	if v.CanSet() && v.IsZero() { // an embedded struct may have nothing exported
		t.Fatalf("cannot fill a %v", v.Type())
	}
}

// TestFaultOfLost checks that an error still says how a process has exited after it is transmitted.
func TestFaultOfLost(t *testing.T) {
	d := diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseCall, Op: "restart node-1", Node: "node-1", Exit: &diagnostics.Exit{Code: 3}})
	err := encodeError(&supervisor.LostError{Node: "node-1", Exit: diagnostics.Exit{Code: 3}, Log: []string{"no space"}, Diagnosis: d}).decode()
	e, ok := errors.AsType[*supervisor.LostError](err)
	if !ok || e.Exit.Code != 3 || len(e.Log) != 1 || e.Diagnosis == nil || e.Diagnosis.Code != d.Code {
		t.Errorf("%#v", err)
	}
}

// FuzzFault reads a diagnosis that another version of this module has sent.
func FuzzFault(f *testing.F) {
	f.Add("text", []byte(`{"Code":"start","Evidence":["x"]}`))
	f.Add("", []byte("null"))
	f.Add("text", []byte("{"))
	f.Add("text", []byte(`{"Code":1}`))
	f.Add("text", []byte{})
	f.Fuzz(func(t *testing.T, text string, diagnosis []byte) {
		err := (&wireError{Text: text, Diagnosis: diagnosis}).decode()
		if err == nil {
			t.Fatal("an error is decoded as nil")
		}
		if len(diagnosis) == 0 && err.Error() != text {
			t.Errorf("%q becomes %q", text, err)
		}
		d := doReply{Diagnoses: [][]byte{diagnosis}}
		d.Reply.Report.Problems = []lease.Problem{{Node: "node-1", Fails: true}}
		r, _ := d.decode()
		if p := r.Report.Problems; len(p) != 1 || p[0].Diagnosis == nil || !p[0].Fails {
			t.Errorf("%q: a problem is lost: %+v", diagnosis, r.Report)
		}
	})
}
